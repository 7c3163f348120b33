//! Whether the feature levels in force are the highest that all nodes support.

use client::Admin;
use inspect::RAUDAL_VERSION;

use super::finding::DoctorFinding;
use crate::cmd::cluster::upgrade;

/// Switching feature levels is the last step of an upgrade, and easily forgotten.
pub(super) async fn switched(admin: &Admin) -> Vec<DoctorFinding> {
    const CHECK: &str = "upgrade";
    let steps = match upgrade::steps(admin).await {
        Ok(steps) => steps,
        Err(failure) => return vec![DoctorFinding::unknown(CHECK, failure.message)],
    };
    // On other servers than Raudal the level is the operator's choice.
    let Some(step) = steps.iter().find(|step| step.feature == RAUDAL_VERSION) else {
        return vec![DoctorFinding::ok(
            CHECK,
            "no upgrade is waiting to be finalized",
        )];
    };
    let from = step.from;
    vec![match upgrade::order(admin, &steps, true).await {
        Ok(()) => DoctorFinding::warn(
            CHECK,
            format!(
                "all nodes run a newer version, but the upgrade is not finalized \
                 ({RAUDAL_VERSION} {from})"
            ),
            "finalize it: kcli cluster upgrade",
        ),
        Err(error) if !upgrade::is_too_early(&error) => DoctorFinding::unknown(
            CHECK,
            format!("cannot check with the controller whether all nodes are ready: {error}"),
        ),
        Err(error) => DoctorFinding::warn(
            CHECK,
            format!("the upgrade cannot be finalized yet: {error}"),
            "upgrade or repair the nodes named in the error, then run: kcli cluster upgrade",
        ),
    }]
}
