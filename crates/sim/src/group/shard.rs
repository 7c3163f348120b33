//! The group coordinator on a simulated broker.

use std::time::Duration;

use coordinator::{
    ConsumerGroupPart, GroupCaller, GroupCoordinatorConfig, GroupRecord, GroupRequest,
    GroupResponse, GroupShard,
};
use protocol::records::TxnMarkerEntry;
use storage::TxnVerification;
use types::{ErrorCode, NodeId, Offset};

use super::OFFSETS;
use crate::broker::SimBroker;
use crate::client::client_of;
use crate::coordinators::{ShardSlots, SimulatedShard};
use crate::log::SimBatch;
use crate::message::{SimGroupRequest, SimMessage, SimPartitionKey};
use crate::random::ms;
use crate::transaction::FIRST_READER;
use crate::world::SimWorld;

/// A client that waits for a group's response.
#[derive(Debug)]
pub(crate) struct GroupClient {
    id: NodeId,
    number: u64,
    request: Box<GroupRequest>,
}

impl SimulatedShard for GroupShard {
    type Client = GroupClient;
    const TOPIC_NUMBER: u8 = OFFSETS;

    fn shards(broker: &mut SimBroker) -> &mut ShardSlots<Self> {
        &mut broker.groups.shards
    }

    fn settings(world: &SimWorld) -> Option<GroupCoordinatorConfig> {
        Some(GroupCoordinatorConfig {
            // A tenth of the product's, like all times of groups here.
            pause_grace: ms(500),
            pause_poll_interval: ms(20),
            ..world.plan.groups.as_ref()?.settings.clone()
        })
    }

    fn load_max(world: &SimWorld) -> Duration {
        (world.plan.groups.as_ref()).map_or(Duration::ZERO, |plan| plan.load_max)
    }

    fn show(batch: &SimBatch) -> String {
        show(&decode(batch))
    }

    fn on_appended(
        world: &mut SimWorld,
        key: SimPartitionKey,
        offset: Offset,
        value: u64,
        batch: &SimBatch,
    ) {
        let records = decode(batch);
        for record in &records {
            world.note_appended(key, offset, value, record);
        }
        if let Some(group) = ended(&records) {
            world.truth.owners.on_ended(group);
        }
    }

    fn perform(
        _world: &mut SimWorld,
        _id: NodeId,
        _key: SimPartitionKey,
        _action: Self::Action<'_>,
    ) {
        unreachable!("this scene has no share groups");
    }

    fn respond(
        world: &mut SimWorld,
        id: NodeId,
        key: SimPartitionKey,
        client: GroupClient,
        response: Option<GroupResponse>,
    ) {
        let request = &client.request;
        match &response {
            Some(response) if client_of(client.id) >= FIRST_READER => {
                world.truth.on_position_shown(id, request, response);
            }
            Some(response) => world.check_group_answer(id, key, request, response),
            None => {}
        }
        let response = response.unwrap_or_else(|| request.rejected(ErrorCode::NotCoordinator));
        world.answer_group(id, client.id, client.number, response);
    }
}

impl SimWorld {
    fn answer_group(&mut self, id: NodeId, client: NodeId, number: u64, answer: GroupResponse) {
        let answer = Box::new(answer);
        self.send(id, client, None, SimMessage::GroupAnswer { number, answer });
    }

    /// A client asks a group.
    pub fn on_ask_group(&mut self, id: NodeId, client: NodeId, group_request: SimGroupRequest) {
        let caller = self.groups.members.get(&client_of(client));
        if caller.is_some_and(|member| group_request.number < member.newest_question) {
            // A client that does not wait any more closes its connection, and the request with it. Kafka's
            // protocols rely on that: a late first heartbeat would say that its member owns nothing.
            return;
        }
        self.ask_shard(id, client, group_request, None);
    }

    /// A question reaches its shard. Offsets of a transaction come with their admission, and its number in the ledger.
    pub fn ask_shard(
        &mut self,
        id: NodeId,
        client: NodeId,
        group_request: SimGroupRequest,
        admitted: Option<(TxnVerification, usize)>,
    ) {
        let SimGroupRequest { number, key, .. } = group_request;
        let caller = GroupCaller {
            client_id: group_request.client_id.into(),
            client_host: "/client".into(),
            version: group_request.version,
            fresh_id: self.uuid(),
            topic_filter: None,
        };
        let waiting = GroupClient {
            id: client,
            number,
            request: group_request.request.clone(),
        };
        let mut handled = Err(ErrorCode::NotCoordinator);
        if self.broker(id).epoch.is_some() {
            self.with_shard::<GroupShard>(id, key, |runtime, writer, cx| {
                writer.admitted = admitted;
                handled = runtime.handle(writer, cx, (&caller, &group_request.request), waiting);
            });
        }
        if let Err(code) = handled {
            self.answer_group(id, client, number, group_request.request.rejected(code));
        }
    }

    /// Appends a marker to the groups' log through its shard, and returns the marker's offset.
    ///
    /// # Errors
    /// The code for the transaction's coordinator.
    pub fn mark_groups(
        &mut self,
        id: NodeId,
        key: SimPartitionKey,
        marker: TxnMarkerEntry,
    ) -> Result<Offset, ErrorCode> {
        let mut appended = Err(ErrorCode::NotLeaderOrFollower);
        self.with_shard::<GroupShard>(id, key, |runtime, writer, cx| {
            if runtime.loaded_shard().is_some() {
                appended = writer.world.append_marker(id, key, marker);
            }
            if let Ok(offset) = appended {
                runtime.execute(writer, cx, |shard, step| {
                    shard.on_marker(step, marker, offset + 1);
                    Ok(())
                });
            }
        });
        appended
    }

    /// Tells the invariants about an appended record.
    fn note_appended(
        &mut self,
        key: SimPartitionKey,
        offset: Offset,
        batch: u64,
        record: &GroupRecord,
    ) {
        match record {
            GroupRecord::OffsetCommit {
                partition,
                value: Some(value),
                ..
            } => self
                .truth
                .register
                .on_appended(key, *partition, value.offset, offset, batch),
            GroupRecord::ConsumerGroup {
                part: ConsumerGroupPart::Member(member, None),
                ..
            } => self.truth.owners.on_buried(member),
            GroupRecord::OffsetCommit { .. }
            | GroupRecord::ClassicGroup { .. }
            | GroupRecord::ConsumerGroup { .. }
            | GroupRecord::ShareGroup { .. }
            | GroupRecord::StreamsGroup { .. } => {}
        }
    }
}

fn decode(batch: &SimBatch) -> Vec<GroupRecord> {
    let records = batch
        .iter()
        .map(|(key, value)| GroupRecord::decode(key, value.as_ref()));
    let records = records.filter_map(|record| record.expect("the real code wrote it"));
    records.collect()
}

/// The group that the batch ends. It goes on if a later record is about it, perhaps in the other protocol.
fn ended(records: &[GroupRecord]) -> Option<u8> {
    let mut last = None;
    for record in records {
        match record {
            GroupRecord::ConsumerGroup {
                group,
                part: ConsumerGroupPart::Metadata(value),
            } => last = Some((group, value.is_some())),
            GroupRecord::ClassicGroup { group, value } => last = Some((group, value.is_some())),
            GroupRecord::ConsumerGroup { .. }
            | GroupRecord::OffsetCommit { .. }
            | GroupRecord::ShareGroup { .. }
            | GroupRecord::StreamsGroup { .. } => {}
        }
    }
    let (group, _) = last.filter(|(_, is_there)| !is_there)?;
    group.trim_start_matches('g').parse().ok()
}

fn show(records: &[GroupRecord]) -> String {
    let lines = records.iter().map(|record| match record {
        GroupRecord::OffsetCommit {
            group,
            partition,
            value,
            ..
        } => {
            let offset = value.as_ref().map(|value| value.offset);
            format!("{group} {partition} = {offset:?}")
        }
        GroupRecord::ClassicGroup { group, value } => {
            let members = value.as_ref().map(|value| {
                let members = value.members.iter();
                let ids = members.map(|it| format!("{}:{:?}", it.member_id, it.assignment));
                (value.generation, ids.collect::<Vec<_>>())
            });
            format!("{group} {members:?}")
        }
        GroupRecord::ConsumerGroup { group, part } => format!("{group} {part:?}"),
        GroupRecord::ShareGroup { .. } | GroupRecord::StreamsGroup { .. } => format!("{record:?}"),
    });
    lines.collect::<Vec<_>>().join("; ")
}
