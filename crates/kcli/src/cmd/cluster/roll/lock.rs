//! Prevents two runs of `kcli cluster roll` from stopping nodes of one cluster at the same time.
//!
//! A run stores a lock in the cluster, beside the [progress record](super::record), and renews it
//! by incrementing the last part of its name. A run that was killed stops renewing, so its
//! successor only has to watch the lock for a while.

use std::time::Duration;

use client::Admin;
use client::admin::{AlterOp, Resource};
use protocol::records::crc32c;
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

const BY: &str = "kcli.roll.by.";
const RENEWED_EVERY: Duration = Duration::from_secs(4);
/// A call that has renewed nothing for this long was killed, or is cut off.
const GONE_AFTER: Duration = Duration::from_secs(15);
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The exclusive right to stop nodes.
#[derive(Debug)]
pub(super) struct RollLock {
    admin: Admin,
    /// The prefix of the config names that hold this run's lock.
    own: String,
    renewal: JoinHandle<()>,
}

impl RollLock {
    /// Waits until it is certain that no other call works, and takes its place.
    ///
    /// # Errors
    /// Another one does.
    pub(super) async fn take(admin: &Admin) -> Result<Self> {
        let own = format!("{BY}{:08x}.{}.", pid_namespace_id(), std::process::id());
        let first = names(admin).await?;
        let others = first.iter().filter(|name| !has_ended(name));
        let others: Vec<String> = others.cloned().collect();
        let until = Instant::now() + GONE_AFTER;
        while !others.is_empty() && Instant::now() < until {
            sleep(LOOK_EVERY).await;
            if names(admin).await?.iter().any(|name| !first.contains(name)) {
                let message = "another kcli is restarting nodes of this cluster";
                return Err(CommandFailure::new(ExitReason::Failed, message).hint(
                    "wait for it to finish; if it was killed, run the same command again to \
                         resume",
                ));
            }
        }
        renew(admin, &own, 0).await?;
        let renewing = (admin.clone(), own.clone());
        let renewal = tokio::spawn(async move {
            let (admin, own) = renewing;
            for count in 1.. {
                sleep(RENEWED_EVERY).await;
                // While a node is away that the controllers need, this fails, and others can change nothing either.
                drop(renew(&admin, &own, count).await);
            }
        });
        Ok(Self {
            admin: admin.clone(),
            own,
            renewal,
        })
    }

    /// Whether this call still has the right. One that was cut off for long has lost it to another one.
    ///
    /// # Errors
    /// It has not.
    pub(super) async fn check(&self) -> Result {
        let names = names(&self.admin).await?;
        match names.iter().any(|name| !name.starts_with(&self.own)) {
            false => Ok(()),
            true => Err(CommandFailure::failed(
                "another kcli has taken over the rolling restart",
            )),
        }
    }

    /// Gives it back.
    pub(super) async fn release(self) {
        self.renewal.abort();
        // If that fails, the next call waits a little longer.
        if let Ok(names) = names(&self.admin).await {
            let own = names.into_iter().filter(|name| name.starts_with(&self.own));
            let changes: Vec<_> = own.map(|name| (name, AlterOp::Delete)).collect();
            drop(
                self.admin
                    .alter_configs(&Resource::all_brokers(), &changes, false)
                    .await,
            );
        }
    }
}

impl Drop for RollLock {
    fn drop(&mut self) {
        self.renewal.abort();
    }
}

/// The names under which calls say that they work.
async fn names(admin: &Admin) -> Result<Vec<String>> {
    let configs = admin
        .describe_configs(&Resource::all_brokers(), false)
        .await?;
    let names = configs.into_iter().map(|config| config.name);
    Ok(names.filter(|name| name.starts_with(BY)).collect())
}

/// Says that this call works, instead of what was said before by it, or by one that has ended.
async fn renew(admin: &Admin, own: &str, count: u64) -> Result {
    let next = format!("{own}{count}");
    let former = names(admin).await?.into_iter();
    let is_replaced = |name: &String| count == 0 || name.starts_with(own);
    let former = former.filter(|name| *name != next && is_replaced(name));
    let mut changes: Vec<_> = former.map(|name| (name, AlterOp::Delete)).collect();
    changes.push((next, AlterOp::Set("-".to_owned())));
    Ok(admin
        .alter_configs(&Resource::all_brokers(), &changes, false)
        .await?)
}

/// Whether the call was one of this machine, and its process has ended.
fn has_ended(name: &str) -> bool {
    let mut parts = name.strip_prefix(BY).unwrap_or_default().split('.');
    let here = format!("{:08x}", pid_namespace_id());
    if parts.next() != Some(&*here) || pid_namespace_id() == 0 {
        return false;
    }
    let pid = parts.next().and_then(|pid| pid.parse().ok());
    let pid = pid.and_then(Pid::from_raw);
    pid.is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH))
}

/// A number for this machine since its start, and for the container, where process ids mean something; 0 if it is not known.
fn pid_namespace_id() -> u32 {
    let boot = std::fs::read("/proc/sys/kernel/random/boot_id");
    let space = std::fs::read_link("/proc/self/ns/pid");
    match (boot, space) {
        (Ok(mut all), Ok(space)) => {
            all.extend(space.to_string_lossy().bytes());
            crc32c(&all)
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_process_of_this_machine_is_known_to_have_ended() {
        let here = format!("{BY}{:08x}", pid_namespace_id());
        assert!(!has_ended(&format!("{here}.{}.7", std::process::id())));
        // Above the highest process id that Linux gives.
        assert_eq!(
            has_ended(&format!("{here}.4194999.7")),
            pid_namespace_id() != 0
        );
        assert!(!has_ended(&format!("{BY}ffffffff.4194999.7")));
        assert!(!has_ended("kcli.roll.by."));
    }
}
