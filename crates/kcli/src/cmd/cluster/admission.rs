//! Keeps a broker that was set up by hand drained until it is usable: kcli can log in, it has the security settings of the
//! others, and they can connect to each other. A drained broker gets no new replicas, not even from the balancer.

use std::time::Duration;

use client::Admin;
use client::admin::AskError;
use futures_util::future::join_all;
use inspect::ClusterSnapshot;
use tokio::time::{Instant, sleep};
use types::ErrorCode;

use super::settings::{self, ReferenceBroker};
use crate::cmd::broker::draining;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::note;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The checks of one broker.
pub(super) struct BrokerAdmission<'a> {
    pub(super) admin: &'a Admin,
    pub(super) context: &'a CommandContext,
    pub(super) id: i32,
    /// Whether the links to the other brokers are probed. A broker with replicas proves them by catching up.
    pub(super) probes_links: bool,
}

enum AdmissionVerdict {
    Usable,
    /// The broker is not up, or the cluster has not responded.
    Pending,
    /// A correction on the broker can remove this obstacle.
    Unusable(String),
    /// The other brokers do not disclose their settings.
    Unverifiable(AskError),
}

impl BrokerAdmission<'_> {
    /// Waits until the broker is up and usable. It stays drained if it was found unusable in between.
    ///
    /// # Errors
    /// It is not usable in time, or it cannot be checked.
    pub(super) async fn wait(&self, until: Instant) -> Result {
        let (id, context) = (self.id, self.context);
        let accept = format!("to use it as it is: kcli broker resume {id}");
        let (mut reported, mut is_drained) = (None, false);
        loop {
            match self.check().await {
                AdmissionVerdict::Usable => return Ok(()),
                AdmissionVerdict::Pending => {}
                AdmissionVerdict::Unusable(reason) if context.is_dry_run => {
                    let message = format!("broker {id} is not usable: {reason}");
                    return Err(CommandFailure::new(ExitReason::Unhealthy, message));
                }
                AdmissionVerdict::Unusable(reason) => {
                    let report = format!(
                        "broker {id} is not usable: {reason}\n  {}",
                        self.drain(&mut is_drained).await
                    );
                    if reported.as_ref() != Some(&report) {
                        note(&format!(
                            "{report}; kcli waits while you correct and restart it\n  {accept}"
                        ));
                    }
                    reported = Some(report);
                }
                AdmissionVerdict::Unverifiable(error) => {
                    let message = format!(
                        "the security settings of broker {id} cannot be compared with those of \
                         the others: {error}"
                    );
                    let is_raudal = !matches!(error, AskError::NotRaudal { .. });
                    let mut failure = CommandFailure::failed(message);
                    if is_raudal && !context.is_dry_run {
                        failure = failure.hint(self.drain(&mut is_drained).await).hint(accept);
                    }
                    return Err(failure.hint(
                        "compare the brokers' files yourself before you run `kcli partition rebalance`",
                    ));
                }
            }
            if context.interrupt.is_cancelled() {
                return Err(CommandFailure::reported(ExitReason::Interrupted));
            }
            if Instant::now() >= until {
                let message = format!("broker {id} is not usable yet");
                return Err(CommandFailure::new(ExitReason::Unhealthy, message)
                    .hint_if(reported.map(|_| accept)));
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Returns the outcome for the user.
    async fn drain(&self, is_drained: &mut bool) -> String {
        if !*is_drained {
            if let Err(failure) = draining::set(self.admin, self.id, true).await {
                return format!("stop it, because it cannot be drained ({failure})");
            }
            *is_drained = true;
        }
        "it is drained, so it gets no new replicas".to_owned()
    }

    async fn check(&self) -> AdmissionVerdict {
        let (admin, id) = (self.admin, self.id);
        let snapshot = ClusterSnapshot::take_within(admin, settings::QUERY_TIMEOUT)
            .await
            .ok();
        let Some(snapshot) = snapshot.filter(|snapshot| snapshot.up().contains(&id)) else {
            return AdmissionVerdict::Pending;
        };
        let reference = match ReferenceBroker::find(admin, &snapshot, id).await {
            Ok(Some(reference)) => reference,
            Ok(None) if snapshot.cluster.brokers.len() == 1 => return AdmissionVerdict::Usable,
            Ok(None) => return AdmissionVerdict::Unusable("no other broker is up".to_owned()),
            Err(error) if is_permanent(&error) => return AdmissionVerdict::Unverifiable(error),
            Err(error) => return AdmissionVerdict::Unusable(error.to_string()),
        };
        let config = match settings::listing(admin, id).await {
            Ok(config) => config,
            Err(error) => {
                return AdmissionVerdict::Unusable(format!("kcli cannot query it: {error}"));
            }
        };
        let differences = config.security.differences(&reference.config.security);
        if !differences.is_empty() {
            let differences: Vec<_> = differences.iter().map(ToString::to_string).collect();
            return AdmissionVerdict::Unusable(format!(
                "its security settings differ from those of broker {}: {}",
                reference.id,
                differences.join("; ")
            ));
        }
        let peers = snapshot.up().into_iter();
        let peers = peers.filter(|peer| *peer != id && self.probes_links);
        let links = peers.flat_map(|peer| [(peer, id), (id, peer)]);
        let faults = join_all(links.map(|(from, to)| self.link_fault(from, to))).await;
        let fault = faults.into_iter().flatten().next();
        fault.map_or(AdmissionVerdict::Usable, AdmissionVerdict::Unusable)
    }

    async fn link_fault(&self, from: i32, to: i32) -> Option<String> {
        match settings::query(self.admin, from, "peer probes", &to).await {
            Ok(true) => None,
            Ok(false) => Some(format!(
                "broker {from} cannot connect to the inter-broker listener of broker {to}; see \
                 their server logs"
            )),
            // During an upgrade, the brokers of the former version cannot probe.
            Err(AskError::Failed(error)) if error.code() == Some(ErrorCode::UnsupportedVersion) => {
                None
            }
            Err(error) => Some(error.to_string()),
        }
    }
}

fn is_permanent(error: &AskError) -> bool {
    let AskError::Failed(error) = error else {
        return true;
    };
    matches!(
        error.code(),
        Some(ErrorCode::UnsupportedVersion | ErrorCode::ClusterAuthorizationFailed)
    )
}
