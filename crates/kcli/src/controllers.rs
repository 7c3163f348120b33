//! Tells the user when the controllers decide nothing.

use std::sync::Arc;

use client::Admin;
use client::metadata::Cluster;
use inspect::controllers::{ControllerAvailability, LOSS, PREVENTION, REMEDY, SilentBrokers};

use crate::output::note;

/// Warns the user: what does not work, and what to do.
pub(crate) fn tell(silent: &SilentBrokers) {
    note(&format!(
        "warning: the controllers are not responding; until they do, {LOSS}"
    ));
    match silent.brokers.as_slice() {
        [] => note(&format!("  hint: {REMEDY}")),
        silent => silent.iter().for_each(|id| {
            note(&format!(
                "  hint: broker {id} is not responding either: restart it"
            ));
        }),
    }
    note(&format!("  hint: {PREVENTION}"));
}

/// The topics as they really are: without brokers that have died since the controllers lost their majority. Warns if
/// that changes anything.
pub(crate) async fn as_they_are(admin: &Admin, shown: Arc<Cluster>) -> Arc<Cluster> {
    match ControllerAvailability::ask(admin).await {
        ControllerAvailability::Silent(silent) => {
            tell(&silent);
            Arc::new(silent.corrected(&shown))
        }
        ControllerAvailability::Decide(_) | ControllerAvailability::Unknown => shown,
    }
}
