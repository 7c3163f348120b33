//! Compares the brokers' health reports, and decides which brokers should be demoted (ADR 32). Pure; times are monotonic.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{DemotionCause, MetadataImage};
use rpc::BrokerHealthReport;
use types::{BrokerEpoch, ExponentialBackoff, NodeId, TimestampMs};

use super::BrokerSessionTable;
use super::stalled_links::{self, StalledLinks};
use crate::decide::DamagedReplicas;
use crate::decide::demotion::{FaultSeverity, SuccessorHealth};

/// A link that has stalled for this long is faulty.
const LINK_STALL_MAX: Duration = Duration::from_millis(2500);
/// Brokers take their samples at different times, so a stall of this length may have begun together with a faulty one.
const CONCURRENT_STALL_MIN: Duration = Duration::from_millis(1500);
/// For how long a stall that has ended still helps to choose between the two ends of another link.
const STALL_MEMORY: Duration = Duration::from_secs(30);
/// A sick rack in a large cluster has too many stalled links to compare them at every heartbeat.
const BLAME_PAUSE_PER_100_LINKS: Duration = Duration::from_millis(5);
/// A broker without a report for this long may be dead, which would explain a stall.
const REPORT_AGE_MAX: Duration = LINK_STALL_MAX;
/// The time that brokers get to reconnect after one of them was out of contact.
const RECONNECT_TIME: Duration = Duration::from_secs(2);
/// A disk is slow from this latency on, if that is also `SLOW_DISK_FACTOR` times the median of the other brokers.
const SLOW_DISK_LATENCY: Duration = Duration::from_millis(50);
const SLOW_DISK_FACTOR: u32 = 10;
const SLOW_DISK_TIME_MAX: Duration = Duration::from_secs(30);
/// A slow disk with this latency is faulty at once. The other brokers have measured their disks since it began to hang.
const HANGING_DISK_LATENCY: Duration = Duration::from_millis(2500);
const CLOCK_SKEW_MAX_MS: u64 = 5 * 60 * 1000;
/// How long a controller waits for a second clock before it relies on its own.
const SECOND_CLOCK_WAIT: Duration = Duration::from_mins(1);
/// A broker flaps if two of its sessions time out within this time.
const FLAP_PERIOD_MAX: Duration = Duration::from_mins(1);
/// How long a demoted broker has to be well. The time doubles with each relapse within `PROBATION_MAX`.
const PROBATION_MIN: Duration = Duration::from_secs(10);
const PROBATION_MAX: Duration = Duration::from_mins(10);

/// The health of the brokers, as one active controller has seen it.
#[derive(Debug)]
pub(crate) struct FaultDetector {
    controller: NodeId,
    began_at: Duration,
    brokers: BTreeMap<NodeId, BrokerHistory>,
    /// When each link last stalled. The lower ID comes first.
    stalled_at: BTreeMap<[NodeId; 2], Duration>,
    /// The last result of `blame_links`, and when it is computed again.
    blamed: BTreeMap<NodeId, Duration>,
    next_blame: Duration,
    /// The broker whose session timed out last, and when.
    last_timeout: Option<(NodeId, Duration)>,
}

/// The history of one process of a broker.
#[derive(Debug)]
struct BrokerHistory {
    epoch: BrokerEpoch,
    report: BrokerHealthReport,
    reported_at: Duration,
    in_contact_since: Duration,
    /// When it last got `RECONNECT_TIME` after a silence. A broker that keeps pausing does not get it each time.
    returned_at: Option<Duration>,
    /// Grows while the disk is slow, and shrinks as fast while it is not.
    slow_disk_time: Duration,
    /// Whether the session has timed out since the last verdict.
    has_timed_out: bool,
    is_flapping: bool,
    /// The time of the last symptom during a demotion.
    well_since: Duration,
    probation: Duration,
    reinstated_at: Option<Duration>,
}

impl FaultDetector {
    pub(crate) const fn new(controller: NodeId, now: Duration) -> Self {
        Self {
            controller,
            began_at: now,
            brokers: BTreeMap::new(),
            stalled_at: BTreeMap::new(),
            blamed: BTreeMap::new(),
            next_blame: now,
            last_timeout: None,
        }
    }

    pub(crate) fn on_report(
        &mut self,
        (broker, epoch): (NodeId, BrokerEpoch),
        report: &BrokerHealthReport,
        now: Duration,
    ) {
        for &peer in report.peer_stalls.keys() {
            self.stalled_at
                .insert([broker.min(peer), broker.max(peer)], now);
        }
        let is_slow = self.has_slow_disk(broker, report, now);
        let known = self.brokers.remove(&broker);
        let known = known.filter(|history| history.epoch == epoch);
        let mut history = known.unwrap_or_else(|| BrokerHistory {
            epoch,
            report: BrokerHealthReport::default(),
            reported_at: now,
            in_contact_since: now,
            returned_at: None,
            slow_disk_time: Duration::ZERO,
            has_timed_out: false,
            is_flapping: false,
            well_since: now,
            probation: PROBATION_MIN,
            reinstated_at: None,
        });
        let elapsed = now.saturating_sub(history.reported_at);
        if elapsed >= REPORT_AGE_MAX {
            if history
                .returned_at
                .is_none_or(|at| now >= at + STALL_MEMORY)
            {
                (history.in_contact_since, history.returned_at) = (now, Some(now));
            }
        } else if is_slow {
            history.slow_disk_time = (history.slow_disk_time + elapsed).min(SLOW_DISK_TIME_MAX);
        } else {
            history.slow_disk_time = history.slow_disk_time.saturating_sub(elapsed);
        }
        if history
            .reinstated_at
            .take_if(|at| now > *at + PROBATION_MAX)
            .is_some()
        {
            history.probation = PROBATION_MIN;
        }
        history.report.clone_from(report);
        history.reported_at = now;
        self.brokers.insert(broker, history);
    }

    /// The replicas that lack records, according to the last report of each broker.
    pub(crate) fn damaged_replicas(
        &self,
        image: &MetadataImage,
        sessions: &BrokerSessionTable,
    ) -> DamagedReplicas<'_> {
        let unheard = image
            .brokers()
            .filter(|broker| broker.is_live() && sessions.heard_at(broker.id).is_none());
        DamagedReplicas {
            reported: (self.brokers.iter())
                .map(|(id, history)| (*id, &history.report.damaged_replicas))
                .collect(),
            unheard: unheard.map(|broker| broker.id).collect(),
        }
    }

    /// The brokers that are to blame for stalled links, however short the stalls are.
    pub(crate) fn stalled_brokers(&self, image: &MetadataImage, now: Duration) -> Vec<NodeId> {
        self.blame_links(image, now).into_keys().collect()
    }

    /// Whether another broker reports that this one does not respond.
    pub(crate) fn is_unresponsive(&self, broker: NodeId, now: Duration) -> bool {
        self.others(broker, now)
            .any(|other| other.report.peer_stalls.contains_key(&broker))
    }

    pub(crate) fn successor_health(
        &self,
        image: &MetadataImage,
        broker: NodeId,
        now: Duration,
    ) -> SuccessorHealth {
        let severity = |id, cause| match (self.brokers.get(&id), cause) {
            (Some(history), _) if history.well_since + LINK_STALL_MAX <= history.reported_at => {
                FaultSeverity::Mild
            }
            (Some(_), DemotionCause::SlowDisk) if !self.has_hanging_disk(id, now) => {
                FaultSeverity::Mild
            }
            (_, DemotionCause::WrongClock) => FaultSeverity::Mild,
            (_, DemotionCause::FullDisk) => FaultSeverity::Total,
            _ => FaultSeverity::Severe,
        };
        let history = self.brokers.get(&broker).into_iter();
        let stalls = history.flat_map(|history| &history.report.peer_stalls);
        SuccessorHealth {
            severities: image
                .demoted()
                .map(|(id, cause)| (id, severity(id, cause)))
                .collect(),
            unreachable: stalls
                .filter_map(|(peer, stall)| (*stall > CONCURRENT_STALL_MIN).then_some(*peer))
                .collect(),
        }
    }

    /// Whether the broker's last report shows a disk that hangs while those of the other brokers do not.
    fn has_hanging_disk(&self, broker: NodeId, now: Duration) -> bool {
        self.brokers.get(&broker).is_some_and(|history| {
            history.report.disk_latency >= Some(HANGING_DISK_LATENCY)
                && self.has_slow_disk(broker, &history.report, now)
        })
    }

    pub(crate) fn has_reported(&self, broker: NodeId) -> bool {
        self.brokers.contains_key(&broker)
    }

    /// Timeouts of different brokers in turn are no flapping, because they have a common cause.
    pub(crate) fn on_session_timeout(&mut self, broker: NodeId, now: Duration) {
        let former = self.last_timeout.replace((broker, now));
        let Some(history) = self.brokers.get_mut(&broker) else {
            return;
        };
        history.has_timed_out = true;
        if let Some((former_broker, at)) = former
            && former_broker == broker
            && now <= at + FLAP_PERIOD_MAX
        {
            history.is_flapping = true;
            // The next flap has to fall into the probation.
            history.probation = history.probation.max(now.saturating_sub(at) * 3 / 2);
        }
    }

    /// The lower median of the nodes' wall clocks, unless one wrong clock could determine it. `own_ms` is the controller's.
    pub(crate) fn cluster_time_ms(
        &self,
        image: &MetadataImage,
        own_ms: TimestampMs,
        now: Duration,
    ) -> Option<TimestampMs> {
        let mut clocks: Vec<_> = self.clocks(own_ms, now).collect();
        let is_alone = || {
            let has_waited = now >= self.began_at + SECOND_CLOCK_WAIT;
            let mut others = image.brokers().filter(|other| other.id != self.controller);
            others.all(|other| other.fenced && has_waited)
        };
        let is_reliable = match clocks[..] {
            [_] => is_alone(),
            [other, own] => other.abs_diff(own) <= CLOCK_SKEW_MAX_MS,
            _ => true,
        };
        let middle = (clocks.len() - 1) / 2;
        is_reliable.then(|| *clocks.select_nth_unstable(middle).1)
    }

    /// Whether `sender`, which has just reported, should be demoted from now on. A silent broker is left to its session
    /// timeout. Brokers whose links have failed together are demoted together, so that none takes over from another.
    pub(crate) fn judge(
        &mut self,
        image: &MetadataImage,
        sender: NodeId,
        own_ms: TimestampMs,
        now: Duration,
    ) -> Vec<(NodeId, Option<DemotionCause>)> {
        if now >= self.next_blame {
            let hundreds = u32::try_from(self.stalled_at.len() / 100).unwrap_or(u32::MAX);
            self.next_blame = now + BLAME_PAUSE_PER_100_LINKS * hundreds;
            self.stalled_at.retain(|_, at| now < *at + STALL_MEMORY);
            self.blamed = self.blame_links(image, now);
        }
        let (current, mut blamed) = (image.demotion_of(sender), self.blamed.clone());
        let stall = blamed.remove(&sender);
        let fault = self
            .diagnose(sender, stall, own_ms, now)
            .filter(|_| image.is_live(sender));
        let has_symptom = match current {
            Some(DemotionCause::SlowDisk) => self.is_slow_for(HANGING_DISK_LATENCY, sender, now),
            Some(DemotionCause::Network | DemotionCause::Flapping) => stall.is_some(),
            Some(DemotionCause::FullDisk) => {
                (self.brokers.get(&sender)).is_some_and(|history| history.report.is_disk_full)
            }
            _ => false,
        };
        let Some(history) = self.brokers.get_mut(&sender) else {
            return Vec::new();
        };
        let is_flapping = std::mem::take(&mut history.is_flapping) && image.brokers().count() > 1;
        let has_timed_out = std::mem::take(&mut history.has_timed_out);
        if current.is_none()
            || fault.is_some()
            || has_symptom
            || has_timed_out
            || !image.is_live(sender)
        {
            history.well_since = now;
        } else if now >= history.well_since + history.probation {
            history.probation =
                ExponentialBackoff::new(PROBATION_MIN, PROBATION_MAX).after(history.probation);
            history.reinstated_at = Some(now);
            return vec![(sender, None)];
        }
        let verdict = fault
            .filter(|cause| *cause != DemotionCause::WrongClock || !has_symptom)
            .or(current)
            .or(is_flapping.then_some(DemotionCause::Flapping));
        let is_new = verdict == Some(DemotionCause::Network) && verdict != current;
        blamed.retain(|id, stall| {
            is_new && *stall >= CONCURRENT_STALL_MIN && image.demotion_of(*id).is_none()
        });
        let judged = blamed.into_keys().chain([sender]);
        judged.map(|broker| (broker, verdict)).collect()
    }

    /// The worst fault of the broker. `stall` is the longest one for which it is blamed.
    fn diagnose(
        &self,
        broker: NodeId,
        stall: Option<Duration>,
        own_ms: TimestampMs,
        now: Duration,
    ) -> Option<DemotionCause> {
        let report = &self.brokers.get(&broker)?.report;
        let others = || self.others(broker, now);
        others().next()?;
        let full = others().filter(|other| other.report.is_disk_full);
        let clocks = || self.clocks(own_ms, now);
        let disagreeing =
            clocks().filter(|clock| clock.abs_diff(report.wall_ms) > CLOCK_SKEW_MAX_MS);
        if report.is_disk_full && full.count() * 2 < others().count() {
            Some(DemotionCause::FullDisk)
        } else if self.has_hanging_disk(broker, now) {
            Some(DemotionCause::SlowDisk)
        } else if stall >= Some(LINK_STALL_MAX) {
            Some(DemotionCause::Network)
        } else if self.is_slow_for(SLOW_DISK_TIME_MAX, broker, now) {
            Some(DemotionCause::SlowDisk)
        } else {
            (disagreeing.count() > clocks().count() / 2).then_some(DemotionCause::WrongClock)
        }
    }

    fn is_slow_for(&self, time: Duration, broker: NodeId, now: Duration) -> bool {
        self.brokers.get(&broker).is_some_and(|history| {
            history.slow_disk_time >= time && self.has_slow_disk(broker, &history.report, now)
        })
    }

    fn recent(&self, now: Duration) -> impl Iterator<Item = (NodeId, &BrokerHistory)> {
        let all = self.brokers.iter().map(|(id, history)| (*id, history));
        all.filter(move |(_, history)| now < history.reported_at + REPORT_AGE_MAX)
    }

    fn others(&self, broker: NodeId, now: Duration) -> impl Iterator<Item = &BrokerHistory> {
        self.recent(now)
            .filter_map(move |(id, history)| (id != broker).then_some(history))
    }

    /// The present time on each node. The last one is the controller's.
    fn clocks(&self, own_ms: TimestampMs, now: Duration) -> impl Iterator<Item = TimestampMs> {
        // Older reports count too: with long heartbeat intervals, brokers would otherwise never get a cluster time.
        let others = self.brokers.iter().filter(move |(id, history)| {
            **id != self.controller && now < history.reported_at + SECOND_CLOCK_WAIT
        });
        let others = others.map(move |(_, history)| {
            let age_ms = now.saturating_sub(history.reported_at).as_millis();
            history
                .report
                .wall_ms
                .saturating_add(age_ms.try_into().unwrap_or(0))
        });
        others.chain([own_ms])
    }

    fn has_slow_disk(&self, broker: NodeId, report: &BrokerHealthReport, now: Duration) -> bool {
        if report.disk_latency < Some(SLOW_DISK_LATENCY) {
            return false;
        }
        let others = self.others(broker, now);
        let mut latencies: Vec<_> = others
            .filter_map(|other| other.report.disk_latency)
            .collect();
        latencies.sort_unstable();
        let median = latencies.get(latencies.len() / 2);
        median.is_some_and(|median| report.disk_latency >= Some(*median * SLOW_DISK_FACTOR))
    }

    /// The stalled links between live brokers. A stall counts as zero if a silence or a reconnect explains it, or if there
    /// is no third broker to compare with.
    fn stalled_links(&self, image: &MetadataImage, now: Duration) -> StalledLinks {
        let can_compare = image
            .brokers()
            .filter(|broker| broker.is_live())
            .nth(2)
            .is_some();
        let is_steady = |id| {
            self.brokers.get(&id).is_some_and(|history| {
                (history.in_contact_since + RECONNECT_TIME..history.reported_at + REPORT_AGE_MAX)
                    .contains(&now)
            })
        };
        let mut links = StalledLinks::new();
        for (from, history) in self.recent(now) {
            let stalls = history.report.peer_stalls.iter();
            for (&to, &stall) in stalls.filter(|(to, _)| image.is_live(from) && image.is_live(**to))
            {
                let longest = links.entry([from.min(to), from.max(to)]).or_default();
                if can_compare && is_steady(from) && is_steady(to) {
                    *longest = stall.max(*longest);
                }
            }
        }
        links
    }

    /// The longest stall for which each broker is blamed. Under general overload, every end of a link has a stall of zero,
    /// which neither demotes nor reinstates it.
    fn blame_links(&self, image: &MetadataImage, now: Duration) -> BTreeMap<NodeId, Duration> {
        let links = self.stalled_links(image, now);
        let ends: BTreeMap<_, _> = links
            .keys()
            .flatten()
            .map(|end| (*end, Duration::ZERO))
            .collect();
        let mut recent_counts = BTreeMap::<NodeId, usize>::new();
        for end in self.stalled_at.keys().flatten() {
            *recent_counts.entry(*end).or_default() += 1;
        }
        // The links of a broker that loses packets stall in turn. Without such a history, the end that fails to respond is the
        // likelier cause, because a broker that sees a stall probes all its peers.
        let suspicion = |group: &[NodeId]| {
            let group = || group.iter().copied();
            (
                group().any(|id| image.demotion_of(id) == Some(DemotionCause::Network)),
                group()
                    .filter_map(|id| recent_counts.get(&id))
                    .sum::<usize>(),
                group().any(|id| self.is_unresponsive(id, now)),
                group().all(|id| id != self.controller),
                group().max(),
            )
        };
        stalled_links::blame(image, links, suspicion).unwrap_or(ends)
    }
}
