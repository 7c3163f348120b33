//! Replays registrations and changes of brokers, and derives the new leaders.

use std::sync::Arc;

use types::{BrokerEpoch, NodeId};

use super::{Replay, ReplayErrorKind, convert};
use crate::ManifestCounts;
use crate::derive::{self, BrokerRestart};
use crate::{BrokerRegistration, ChangeKind, DemotionCause, v1};

impl Replay {
    pub(super) fn on_register_broker(
        &mut self,
        body: &v1::RegisterBroker,
    ) -> Result<(), ReplayErrorKind> {
        let broker = Arc::new(self.registration(body)?);
        let id = broker.id;
        let known = self.image.brokers.insert(id, Arc::clone(&broker));
        let change = known
            .as_ref()
            .map_or(ChangeKind::Created, |_| ChangeKind::Changed);
        self.delta.on_broker(id, change);
        let is_same = |former: &Arc<BrokerRegistration>| former.incarnation == broker.incarnation;
        if !known.as_ref().is_some_and(is_same) {
            // The former process has ended, so the new one's disks are compared with the former registration.
            let outdated = convert::directories(&body.outdated_dirs)?;
            let restart = BrokerRestart {
                broker: id,
                is_lossy: body.restart() == v1::Restart::Lossy,
                former: known.as_ref().map(|former| former.log_dirs.as_slice()),
                log_dirs: &broker.log_dirs,
                outdated: &outdated,
            };
            self.derive_for(id, |context, topic, partition| {
                derive::after_restart(context, topic, partition, restart)
            });
        }
        self.on_liveness(id);
        Ok(())
    }

    pub(super) fn on_broker_change(
        &mut self,
        body: &v1::BrokerChange,
    ) -> Result<(), ReplayErrorKind> {
        let mut broker = self.registered(body.broker_id, body.broker_epoch)?;
        let id = broker.id;
        broker.fenced = body.fenced.unwrap_or(broker.fenced);
        broker.in_controlled_shutdown = body
            .in_controlled_shutdown
            .unwrap_or(broker.in_controlled_shutdown);
        if let Some(list) = &body.log_dirs {
            broker.log_dirs = convert::directories(&list.directories)?;
        }
        if let Some(list) = &body.cordoned_log_dirs {
            broker.cordoned_log_dirs = convert::directories(&list.directories)?;
        }
        if let Some(number) = body.demotion {
            let demotion = v1::Demotion::try_from(number)
                .map_err(|_unknown| convert::illegal("demotion", &number))?;
            broker.demotion = DemotionCause::from_record(demotion);
        }
        self.image.brokers.insert(id, Arc::new(broker));
        self.delta.on_broker(id, ChangeKind::Changed);
        self.on_liveness(id);
        Ok(())
    }

    pub(super) fn on_unregister_broker(
        &mut self,
        body: &v1::UnregisterBroker,
    ) -> Result<(), ReplayErrorKind> {
        let id = self.registered(body.broker_id, body.broker_epoch)?.id;
        self.image.brokers.remove(&id);
        self.image.manifest_counts.remove(&id);
        self.delta.on_broker(id, ChangeKind::Removed);
        self.on_liveness(id);
        Ok(())
    }

    pub(super) fn on_manifest_counts(
        &mut self,
        body: &v1::ManifestCounts,
    ) -> Result<(), ReplayErrorKind> {
        let id = convert::node_id("broker_id", body.broker_id)?;
        let newer = ManifestCounts::from_wire(&body.counts).filter(|_| !body.counts.is_empty());
        let newer = newer.ok_or_else(|| convert::illegal("counts", &body.counts.len()))?;
        self.image
            .manifest_counts
            .entry(id)
            .or_default()
            .raise(&newer);
        Ok(())
    }

    fn registration(
        &self,
        body: &v1::RegisterBroker,
    ) -> Result<BrokerRegistration, ReplayErrorKind> {
        let id = convert::node_id("broker_id", body.broker_id)?;
        let incarnation = convert::uuid("incarnation", &body.incarnation)?;
        let log_dirs = convert::directories(&body.log_dirs)?;
        let restart = v1::Restart::try_from(body.restart)
            .map_err(|_unknown| convert::illegal("restart", &body.restart))?;
        if restart == v1::Restart::Lossy && !body.fenced {
            // An unfenced broker could be elected, although it may have lost data.
            return Err(convert::illegal("fenced", &body.fenced));
        }
        // Only heartbeats change cordoned directories and demotions, so both outlast a registration.
        let known = self.image.broker(id);
        let cordoned = known.map(|known| known.cordoned_log_dirs.clone());
        Ok(BrokerRegistration {
            id,
            incarnation,
            epoch: self.new_epoch(id, incarnation, body.epoch)?,
            listeners: convert::listeners(&body.listeners)?,
            rack: body.rack.as_deref().map(Arc::from),
            features: convert::features(&body.features)?,
            log_dirs,
            cordoned_log_dirs: cordoned.unwrap_or_default(),
            demotion: known.and_then(|known| known.demotion),
            fenced: body.fenced,
            in_controlled_shutdown: body.in_controlled_shutdown,
        })
    }

    /// The epoch of a registration: the record's own if it comes from a snapshot; the former one if the process is
    /// the same; else the offset of the entry.
    fn new_epoch(
        &self,
        id: NodeId,
        incarnation: types::Uuid,
        given: Option<i64>,
    ) -> Result<BrokerEpoch, ReplayErrorKind> {
        let known = self.image.brokers.get(&id);
        let known = known.map(|broker| (broker.incarnation, broker.epoch));
        let epoch = match (given, known) {
            (Some(epoch), _) if epoch < 0 => return Err(convert::illegal("epoch", &epoch)),
            (Some(epoch), _) => BrokerEpoch(epoch),
            (None, Some((same, epoch))) if same == incarnation => epoch,
            (None, _) => BrokerEpoch(self.image.offset),
        };
        match known {
            Some((same, current))
                if epoch < current || (epoch == current && same != incarnation) =>
            {
                Err(ReplayErrorKind::Backwards {
                    counter: "the broker epoch",
                    current: current.0,
                    given: epoch.0,
                })
            }
            Some(_) | None => Ok(epoch),
        }
    }

    fn registered(&self, id: i32, epoch: i64) -> Result<BrokerRegistration, ReplayErrorKind> {
        let broker = convert::node_id("broker_id", id)?;
        let known = self.image.brokers.get(&broker);
        let known = known.ok_or(ReplayErrorKind::UnknownBroker(broker))?;
        let given = BrokerEpoch(epoch);
        if known.epoch != given {
            let current = known.epoch;
            return Err(ReplayErrorKind::BrokerEpoch {
                broker,
                current,
                given,
            });
        }
        Ok((**known).clone())
    }

    /// Derives the leaders and ISRs of its partitions after a broker was fenced, unfenced or lost a disk.
    fn on_liveness(&mut self, broker: NodeId) {
        self.derive_for(broker, |context, topic, partition| {
            if context.is_live(partition, broker) {
                derive::after_unfence(context, topic, partition, broker)
            } else {
                derive::after_fence(context, topic, partition, broker)
            }
        });
    }
}
