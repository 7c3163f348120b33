//! `renewTGT=true`: renews a ticket cache with `kinit -R`, as Kafka's Java client does.

use std::process::Command;
use std::sync::{Arc, LazyLock, Weak};
use std::time::Duration;

use security::kerberos::KerberosLogin;
use tokio::sync::Semaphore;
use tokio::time::sleep;
use tracing::warn;

use super::run_with_permit;
use super::ticket_source::TicketSource;

const DELAY_MIN: Duration = Duration::from_secs(1);
/// How often a cache without a valid ticket is checked for a new one.
const POLL_INTERVAL: Duration = Duration::from_mins(1);

/// One renewal runs at a time, because the clients of a process often share their cache.
static PERMITS: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(1)));

/// Renews the ticket whenever half of its remaining lifetime has passed, until the login is dropped.
pub(super) async fn keep_renewed(login: Weak<KerberosLogin>, cache: Option<String>) {
    let mut is_due = false;
    while let Some(principal) = login.upgrade().map(|login| login.principal.clone()) {
        let cache = cache.clone();
        let lifetime = run_with_permit(&PERMITS, move || {
            if is_due && let Err(reason) = renew(cache.as_deref()) {
                warn!(
                    reason,
                    "cannot renew the Kerberos ticket with kinit -R (renewTGT)"
                );
            }
            let credential = TicketSource::Cache(cache).acquire(principal.as_deref());
            credential.ok()?.lifetime().ok()
        });
        let lifetime = lifetime.await.flatten().filter(|left| !left.is_zero());
        is_due = lifetime.is_some();
        sleep(lifetime.map_or(POLL_INTERVAL, |left| DELAY_MIN.max(left / 2))).await;
    }
}

/// The program is not configurable, because `kcli` also takes settings from the directory in which it runs. Blocks.
fn renew(cache: Option<&str>) -> Result<(), String> {
    let mut kinit = Command::new("kinit");
    kinit.arg("-R").envs(cache.map(|name| ("KRB5CCNAME", name)));
    let output = kinit.output().map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
}
