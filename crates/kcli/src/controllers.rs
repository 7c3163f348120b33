//! Tells the user when the controllers decide nothing.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use client::Admin;
use client::metadata::Cluster;
use inspect::controllers::{ControllerAvailability, LOSS, PREVENTION, REMEDY, SilentBrokers};
use inspect::reassignments::regular_replicas;

use crate::output::note;

/// The quorum is only checked for work that takes longer than this.
const CHECK_AFTER: Duration = Duration::from_millis(500);

/// Warns the user: what does not work, and what to do.
fn tell(silent: &SilentBrokers) {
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

/// Whether the controllers have a leader. Warns if they have none.
pub(crate) async fn availability(admin: &Admin) -> ControllerAvailability {
    let availability = Box::pin(ControllerAvailability::ask(admin)).await;
    if let ControllerAvailability::Silent(silent) = &availability {
        tell(silent);
    }
    availability
}

/// Waits for work that cannot end without the controllers, and meanwhile warns if they have no leader. They may still
/// elect one, so the work is not cancelled.
pub(crate) async fn wait_for<T>(admin: &Admin, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    let check = async {
        tokio::time::sleep(CHECK_AFTER).await;
        availability(&Admin::new(admin.client().without_pipelining())).await;
    };
    tokio::select! {
        result = &mut work => result,
        () = Box::pin(check) => work.await,
    }
}

/// The topics without the brokers that have died since the controllers lost their majority.
#[derive(Debug)]
pub(crate) struct CorrectedTopics {
    /// With all replicas.
    pub(crate) cluster: Arc<Cluster>,
    /// Without the replicas that reassignments are adding, if the controllers report them.
    pub(crate) regular: Cluster,
    /// The active controller, if it is known.
    pub(crate) controller: Option<i32>,
}

impl CorrectedTopics {
    /// Corrects the metadata of a broker. Warns if the controllers have no leader.
    pub(crate) async fn of(admin: &Admin, shown: Arc<Cluster>) -> Self {
        let controller = match availability(admin).await {
            ControllerAvailability::Decide(quorum) => Some(quorum.leader_id),
            ControllerAvailability::Unknown => None,
            ControllerAvailability::Silent(silent) => {
                let regular = silent.corrected(&shown);
                return Self {
                    cluster: Arc::new(regular.clone()),
                    regular,
                    controller: None,
                };
            }
        };
        Self {
            regular: regular_replicas(admin, &shown).await,
            cluster: shown,
            controller,
        }
    }
}
