//! Decides how the balancer may use each broker, and which goals the state of the brokers allows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::MetadataImage;
use types::{BrokerEpoch, NodeId};

use super::BalancerInput;
use crate::model::PlacementRole;
use crate::steps::{BalanceGoal, UnmetGoal};

/// Why the replicas of a broker are not recreated on request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HealRequestError {
    /// The broker is live, and none of its replicas is in a failed log directory.
    #[error("broker {0} is running; use `kcli broker decommission {0}` to move its replicas")]
    Running(NodeId),
    /// The broker is neither registered nor assigned any replica.
    #[error("broker {0} is not registered and has no replicas")]
    Unknown(NodeId),
}

/// What this controller has seen of each broker.
#[derive(Clone, Debug, Default)]
pub(super) struct BrokerHistory(BTreeMap<NodeId, ObservedBroker>);

#[derive(Clone, Copy, Debug)]
struct ObservedBroker {
    epoch: Option<BrokerEpoch>,
    is_live: bool,
    /// When this controller first saw the broker with that epoch and liveness.
    since: Duration,
    is_healing_requested: bool,
}

/// The roles of the brokers, and what follows from them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BrokerAssessment {
    pub(super) roles: BTreeMap<NodeId, PlacementRole>,
    /// The last goal that may be pursued.
    pub(super) last_goal: BalanceGoal,
    /// Why goals are postponed.
    pub(super) waiting: Vec<String>,
    /// Set if too many brokers are down to recreate their replicas.
    pub(super) storm: Option<UnmetGoal>,
    /// Whether an operator has asked to empty a broker that still has replicas.
    pub(super) has_evacuation: bool,
    /// Whether a broker's first report is due. Until it arrives, its partitions may look empty.
    pub(super) awaits_report: bool,
}

impl BrokerHistory {
    pub(super) fn observe(&mut self, input: &BalancerInput<'_>) {
        let image = input.image;
        self.0
            .retain(|id, _| image.broker(*id).is_some() || has_replicas(image, *id));
        for id in self.ids(image) {
            self.observe_one(input, id);
        }
    }

    /// Also takes an unregistered broker, which only a visit of the partitions reveals.
    pub(super) fn observe_one(&mut self, input: &BalancerInput<'_>, id: NodeId) {
        self.0.insert(id, self.current(input, id));
    }

    pub(super) fn request_healing(
        &mut self,
        input: &BalancerInput<'_>,
        brokers: &[NodeId],
    ) -> Result<(), HealRequestError> {
        for &id in brokers {
            if input.image.is_live(id) {
                return Err(HealRequestError::Running(id));
            }
            if input.image.broker(id).is_none() && !has_replicas(input.image, id) {
                return Err(HealRequestError::Unknown(id));
            }
        }
        for &id in brokers {
            self.0.insert(
                id,
                ObservedBroker {
                    is_healing_requested: true,
                    ..self.current(input, id)
                },
            );
        }
        Ok(())
    }

    pub(super) fn is_healing_requested(&self, id: NodeId) -> bool {
        self.0
            .get(&id)
            .is_some_and(|broker| broker.is_healing_requested)
    }

    pub(super) fn assess(&self, input: &BalancerInput<'_>) -> BrokerAssessment {
        let (image, settings) = (input.image, input.settings);
        let ids = self.ids(image);
        let outage = wide_outage(image, &ids);
        let mut result = BrokerAssessment {
            roles: BTreeMap::new(),
            last_goal: BalanceGoal::DiskUsage,
            waiting: Vec::new(),
            storm: None,
            has_evacuation: false,
            awaits_report: false,
        };
        let mut is_settling = false;
        for id in ids {
            let broker = self.current(input, id);
            let (mut role, state) = role_of(input, id, broker);
            let is_requested = role == PlacementRole::Leaving || broker.is_healing_requested;
            // A broker that was emptied may stay down or drained without holding up the others.
            if has_replicas(image, id) || image.accepts_new_replicas(id) {
                if let Some(outage) = outage
                    .as_ref()
                    .filter(|_| role == PlacementRole::Dead && !is_requested)
                {
                    role = PlacementRole::Away;
                    let reason = format!(
                        "{outage}, which looks like a network or zone outage, so no replicas are recreated; if the brokers are lost, run `kcli balance heal`"
                    );
                    result.storm = Some(UnmetGoal {
                        goal: BalanceGoal::Evacuation,
                        broker: None,
                        reason,
                    });
                }
                let age = input.now.saturating_sub(broker.since);
                result.has_evacuation |= is_requested;
                result.awaits_report |= broker.is_live
                    && last_report(input, id).is_none()
                    && age < settings.report_lifetime();
                result
                    .waiting
                    .extend(state.map(|state| format!("broker {id} {state}")));
                is_settling |= age < settings.round_period();
            }
            result.roles.insert(id, role);
        }
        let mut features = image
            .brokers()
            .filter(|broker| broker.is_live())
            .map(|broker| &broker.features);
        if features
            .next()
            .is_some_and(|first| features.any(|other| other != first))
        {
            result
                .waiting
                .push("the brokers run different versions".to_owned());
        }
        // Between two steps of a rolling restart, all brokers are live.
        if is_settling && result.waiting.is_empty() {
            let period = settings.round_period();
            result.waiting.push(format!(
                "a broker or the active controller started less than {period:?} ago"
            ));
        }
        if !result.waiting.is_empty() {
            result.last_goal = BalanceGoal::DiskSpace;
        }
        result
    }

    fn ids(&self, image: &MetadataImage) -> BTreeSet<NodeId> {
        image
            .brokers()
            .map(|broker| broker.id)
            .chain(self.0.keys().copied())
            .collect()
    }

    fn current(&self, input: &BalancerInput<'_>, id: NodeId) -> ObservedBroker {
        let epoch = input.image.broker(id).map(|broker| broker.epoch);
        let is_live = input.image.is_live(id);
        // A broker that keeps registering and failing is still down.
        let known = self
            .0
            .get(&id)
            .filter(|known| known.is_live == is_live && (!is_live || known.epoch == epoch));
        known.copied().unwrap_or(ObservedBroker {
            epoch,
            is_live,
            since: input.now,
            is_healing_requested: false,
        })
    }
}

/// The broker's role and, unless it is open, the end of a sentence that says why.
fn role_of(
    input: &BalancerInput<'_>,
    id: NodeId,
    broker: ObservedBroker,
) -> (PlacementRole, Option<&'static str>) {
    let (image, settings) = (input.image, input.settings);
    let reported_at = last_report(input, id);
    let is_reporting = reported_at.is_some_and(|at| input.now < at + settings.report_lifetime());
    let is_full = input
        .loads
        .brokers
        .get(&id)
        .is_some_and(|load| load.header.is_disk_full);
    let silence = input
        .now
        .saturating_sub(broker.since.max(reported_at.unwrap_or_default()));
    let (role, state) = if image.is_leaving(id) {
        (PlacementRole::Leaving, "is being decommissioned")
    } else if is_reporting && is_full && !broker.is_healing_requested {
        (PlacementRole::Full, "has a full disk")
    } else if broker.is_healing_requested || (!broker.is_live && silence >= settings.dead_after) {
        (PlacementRole::Dead, "is down")
    } else if !broker.is_live {
        (
            PlacementRole::Away,
            "is down, but not yet for raudal.balance.dead.broker.ms",
        )
    } else if image.is_draining(id) {
        (PlacementRole::Away, "is drained")
    } else if !is_reporting {
        (PlacementRole::Away, "has no current load report")
    } else {
        return (PlacementRole::Open, None);
    };
    (role, Some(state))
}

/// When the broker's registered process last reported.
fn last_report(input: &BalancerInput<'_>, id: NodeId) -> Option<Duration> {
    let (load, broker) = (input.loads.brokers.get(&id)?, input.image.broker(id)?);
    load.reported_at
        .filter(|_| load.header.broker_epoch == broker.epoch)
}

/// Describes an outage that is too wide to heal around: copying would overload the remaining brokers.
pub(crate) fn wide_outage(image: &MetadataImage, ids: &BTreeSet<NodeId>) -> Option<String> {
    let (live, mut down): (Vec<NodeId>, Vec<NodeId>) =
        ids.iter().partition(|id| image.is_live(**id));
    down.retain(|id| has_replicas(image, *id));
    let total = live.len() + down.len();
    if down.len() * 3 > total {
        return Some(format!("{} of {total} brokers are down", down.len()));
    }
    let rack = |id: &NodeId| image.broker(*id)?.rack.as_deref();
    let live_racks: BTreeSet<_> = live.iter().filter_map(rack).collect();
    let lost = down
        .iter()
        .filter_map(rack)
        .find(|rack| !live_racks.contains(rack))?;
    Some(format!("all brokers of rack {lost} are down"))
}

fn has_replicas(image: &MetadataImage, id: NodeId) -> bool {
    image.partitions_of(id).next().is_some()
}
