//! Checks that a broker that was set up by hand is usable: kcli can log in, it has a rack and the security settings like
//! the others, and they can connect to each other.

use std::time::Duration;

use client::Admin;
use client::admin::AskError;
use config::listing::PEER_PROBE_SUBJECT;
use futures_util::future::join_all;
use inspect::ClusterSnapshot;
use tokio::time::{Instant, sleep};
use types::ErrorCode;

use super::settings::{self, BrokerListings};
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
    pub(super) candidate: AdmissionCandidate,
}

/// The kind of broker that is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AdmissionCandidate {
    /// It has no replicas, and draining keeps it so.
    New,
    /// It copies the replicas of a lost broker as soon as it is up, which also proves its links.
    Replacement,
    /// It has replicas. It is checked once, and never drained.
    Established,
}

enum AdmissionVerdict {
    Usable,
    /// The broker is not up, or the cluster has not responded.
    Pending,
    /// A correction on the broker can remove this obstacle.
    Unusable(String),
    /// The other brokers do not disclose their settings.
    Unverifiable {
        reason: String,
        is_raudal: bool,
    },
}

impl BrokerAdmission<'_> {
    /// Drains a new broker before it registers. The drain outlasts an interruption, because the broker may still be started.
    pub(super) async fn drain_in_advance(&self) -> Result {
        let id = self.id;
        if !self.may_drain() || !inspect::balancer::is_supported(self.admin).await? {
            return Ok(());
        }
        note(&match draining::set(self.admin, id, true).await {
            Ok(()) => format!(
                "broker {id} starts drained, until this command or `kcli broker resume {id}` resumes it"
            ),
            Err(failure) => format!(
                "warning: broker {id} cannot be drained in advance, so new topics may use it before \
                 it is checked ({failure})"
            ),
        });
        Ok(())
    }

    /// Whether kcli may drain and resume the broker.
    pub(super) fn may_drain(&self) -> bool {
        !self.context.is_dry_run && self.candidate != AdmissionCandidate::Established
    }

    /// Waits until the broker is up and usable. It stays drained if it was found unusable in between.
    ///
    /// # Errors
    /// It is not usable in time, or it cannot be checked.
    pub(super) async fn wait(&self, until: Instant) -> Result {
        let (id, context) = (self.id, self.context);
        let mut accept = format!("to use it as it is: kcli broker resume {id}");
        if self.candidate == AdmissionCandidate::Replacement {
            accept += ", and for a controller also `kcli quorum add-voter`";
        }
        let (mut reported, mut is_drained) = (None, false);
        loop {
            match self.check().await {
                AdmissionVerdict::Usable => return Ok(()),
                AdmissionVerdict::Pending => {}
                AdmissionVerdict::Unusable(reason) if !self.may_drain() => {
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
                AdmissionVerdict::Unverifiable { reason, is_raudal } => {
                    let message = format!(
                        "the security settings of broker {id} cannot be compared with those of \
                         the others: {reason}"
                    );
                    let mut failure = CommandFailure::failed(message);
                    if is_raudal && self.may_drain() {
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
        if self.candidate == AdmissionCandidate::Replacement {
            return "stop it now: although it is drained, it copies the replicas of the lost broker".to_owned();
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
        let listings = BrokerListings::fetch(admin, &snapshot).await;
        let except = (self.candidate != AdmissionCandidate::Established).then_some(id);
        let reference = match listings.reference(except) {
            Ok(Some(reference)) => reference,
            Ok(None) if snapshot.cluster.brokers.len() == 1 => return AdmissionVerdict::Usable,
            Ok(None) => return AdmissionVerdict::Unusable("no other broker is up".to_owned()),
            Err(error) if is_permanent(error) => {
                return AdmissionVerdict::Unverifiable {
                    reason: error.to_string(),
                    is_raudal: !matches!(error, AskError::NotRaudal { .. }),
                };
            }
            Err(error) => return AdmissionVerdict::Unusable(error.to_string()),
        };
        let mut reasons = Vec::new();
        let brokers = snapshot.cluster.brokers.iter().map(|it| &it.broker);
        let with_rack: Vec<i32> = brokers
            .filter(|it| it.rack.is_some())
            .map(|it| it.id)
            .collect();
        if !with_rack.is_empty() && !with_rack.contains(&id) {
            reasons.push("it has no broker.rack, although other brokers have one".to_owned());
        }
        if let Some((_, error)) = listings.unread.iter().find(|(unread, _)| *unread == id) {
            reasons.push(format!("kcli cannot query it: {error}"));
        }
        let own = listings.listed.iter().filter(|it| it.id == id);
        let differences =
            own.flat_map(|it| it.config.security.differences(&reference.config.security));
        let differences: Vec<_> = differences.map(|it| it.to_string()).collect();
        if !differences.is_empty() {
            reasons.push(format!(
                "its security settings differ from those of broker {}: {}",
                reference.id,
                differences.join("; ")
            ));
        }
        if !reasons.is_empty() {
            return AdmissionVerdict::Unusable(reasons.join("; "));
        }
        let probes_links = self.candidate != AdmissionCandidate::Replacement;
        let peers = snapshot.up().into_iter();
        let peers = peers.filter(|peer| *peer != id && probes_links);
        let links = peers.flat_map(|peer| [(peer, id), (id, peer)]);
        let faults = join_all(links.map(|(from, to)| self.link_fault(from, to))).await;
        let fault = faults.into_iter().flatten().next();
        fault.map_or(AdmissionVerdict::Usable, AdmissionVerdict::Unusable)
    }

    async fn link_fault(&self, from: i32, to: i32) -> Option<String> {
        match settings::query(self.admin, from, PEER_PROBE_SUBJECT, &to).await {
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
