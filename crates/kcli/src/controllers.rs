//! Tells the user when the controllers decide nothing.

use std::sync::Arc;

use client::Admin;
use client::metadata::Cluster;
use inspect::controllers::{Controllers, LOSS, PREVENTION, REMEDY, Silent};

use crate::output::note;

/// Warns the user: what does not work, and what to do.
pub(crate) fn tell(silent: &Silent) {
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
    match Controllers::ask(admin).await {
        Controllers::Silent(silent) => {
            tell(&silent);
            Arc::new(silent.corrected(&shown))
        }
        Controllers::Decide(_) | Controllers::Unknown => shown,
    }
}
