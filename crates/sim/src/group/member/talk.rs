//! What a member says to its group, and hears of it: one question at a time, to whom it takes for the
//! coordinator.

use std::time::Duration;

use client::group::member::{
    Request as Said, Response, Step, TopicFacts, Topics, is_about_coordinator,
};
use coordinator::{GroupRequest, GroupResponse};
use types::{ErrorCode, NodeId, Uuid};

use super::{Asked, GroupRequestKind, REBALANCE_TIMEOUT, REQUEST_TIMEOUT};
use crate::client::node_of;
use crate::group::{READ, READ_PARTITIONS, coordinator};
use crate::message::SimGroupRequest;
use crate::message::{SimMessage, SimPartitionKey};
use crate::plan::topic_name;
use crate::world::SimWorld;

impl SimWorld {
    /// The member says what it has to say. Whether there was anything.
    pub(super) fn speak(&mut self, number: u32) -> bool {
        self.tell_topics(number);
        let now = self.now;
        let member = self.member(number);
        let Step::Send(said) = member.machine.step(now) else {
            return false;
        };
        let timeout = match &*said {
            Said::Join(_) | Said::Sync(_) => REBALANCE_TIMEOUT,
            _ => REQUEST_TIMEOUT,
        };
        let (version, request) = question(*said);
        self.ask_group(
            number,
            version,
            request,
            GroupRequestKind::Membership,
            timeout,
        );
        let member = self.member(number);
        if member.asked.is_none() {
            // The coordinator is not known.
            member.machine.on_trouble(now);
        }
        true
    }

    /// What some broker knows of the topic, if the member needs it, and now and then.
    fn tell_topics(&mut self, number: u32) {
        let looks = self.random.one_in(10);
        let (names, ids) = self.member(number).machine.wanted();
        if !looks && names.is_empty() && ids.is_empty() {
            return;
        }
        let serving = self.serving_brokers();
        let Some(broker) = self.random.maybe_of(&serving).copied() else {
            return;
        };
        let name = topic_name(READ);
        let topic = self.broker(broker).image.topic(&name);
        let facts = TopicFacts {
            id: topic.map_or(Uuid::ZERO, |topic| topic.id().0),
            partition_count: topic.map_or(0, |_| READ_PARTITIONS),
        };
        let now = self.now;
        let topics = Topics::from([(name.into(), facts)]);
        self.member(number).machine.on_topics(now, &topics);
    }

    /// Sends a question to the coordinator, if it is known.
    pub(in crate::group) fn ask_group(
        &mut self,
        number: u32,
        version: i16,
        request: GroupRequest,
        what: GroupRequestKind,
        timeout: Duration,
    ) {
        let Some((key, leader)) = self.find_coordinator(number) else {
            return;
        };
        let question = self.groups.question();
        let sent_at = self.now;
        let group = self.member(number).plan.group;
        let group_life = self.truth.owners.life(group);
        let member = self.member(number);
        let asked = Asked {
            number: question,
            sent_at,
            timeout,
            what,
            identity: member.identity(),
            group_life,
        };
        member.asked = Some(asked);
        member.newest_question = question;
        let group_request = SimGroupRequest {
            number: question,
            key,
            client_id: format!("c{number}"),
            version,
            request: Box::new(request),
        };
        self.send(
            node_of(number),
            leader,
            None,
            SimMessage::AskGroup(group_request),
        );
    }

    /// As some broker says; never back to an older leader.
    fn find_coordinator(&mut self, number: u32) -> Option<(SimPartitionKey, NodeId)> {
        if let Some(known) = self.member(number).coordinator {
            return Some(known);
        }
        let serving = self.serving_brokers();
        let broker = *self.random.maybe_of(&serving)?;
        let group = self.member(number).plan.group;
        let image = &self.broker(broker).image;
        let (key, leader) = coordinator(image, group)?;
        let epoch = image.partition(key.0, key.1)?.leader_epoch;
        let member = self.member(number);
        if epoch < member.coordinator_epoch {
            return None;
        }
        member.coordinator_epoch = epoch;
        member.coordinator = Some((key, leader?));
        member.coordinator
    }

    /// The partition of the log that a member's group belongs to.
    #[must_use]
    pub fn key_of(&self, group: u8) -> Option<SimPartitionKey> {
        coordinator(&self.truth.newest, group).map(|(key, _)| key)
    }

    /// An answer of a group arrived at a member, which may have given it up.
    pub fn on_group_answer(&mut self, client: NodeId, number: u64, answer: GroupResponse) {
        let member_number = crate::client::client_of(client);
        let now = self.now;
        let Some(member) = self.groups.members.get_mut(&member_number) else {
            return;
        };
        let is_heard = now >= member.silent_until;
        let asked = member
            .asked
            .take_if(|asked| asked.number == number && is_heard);
        let Some(asked) = asked else {
            return;
        };
        if is_elsewhere(&answer) {
            self.member(member_number).coordinator = None;
        }
        match (asked.what, answer) {
            (
                GroupRequestKind::Commit {
                    partition,
                    offset,
                    epoch,
                },
                GroupResponse::OffsetCommit(answer),
            ) => {
                let code = answer
                    .topics
                    .first()
                    .and_then(|topic| topic.partitions.first());
                let code = code.map_or(-1, |partition| partition.error_code);
                self.on_commit_answer(member_number, partition, offset, epoch, asked.sent_at, code);
                let member = self.member(member_number);
                if std::mem::replace(&mut member.beat_at, Duration::MAX) == Duration::ZERO {
                    member.machine.on_disowned(now, &asked.identity);
                }
            }
            (GroupRequestKind::Fetch { partition, floor }, GroupResponse::OffsetFetch(answer)) => {
                let topic = answer.topics.first();
                let found = topic.and_then(|topic| topic.partitions.first());
                if let Some(found) = found.filter(|_| answer.error_code == 0) {
                    let group = self.member(member_number).plan.group;
                    let offset = found.committed_offset;
                    self.check_fetched(group, partition, offset, floor);
                }
            }
            (GroupRequestKind::Membership, answer) => {
                self.member(member_number).group_life = asked.group_life;
                let (code, is_sync) = (code_of(&answer), matches!(answer, GroupResponse::Sync(_)));
                if let GroupResponse::ConsumerHeartbeat(answer) = &answer
                    && let Some(assignment) = answer.assignment.as_ref().filter(|_| code == 0)
                {
                    let topics = assignment.topic_partitions.iter();
                    let given = topics.flat_map(|topic| topic.partitions.iter().copied());
                    self.note_given(member_number, answer.member_epoch, given.collect());
                }
                let machine = &mut self.member(member_number).machine;
                match response(answer) {
                    Some(response) if !is_about_coordinator(code) => {
                        machine.on_response(now, response);
                    }
                    _ => machine.on_trouble(now),
                }
                if is_sync && code == 0 {
                    let view = self.member(member_number).machine.view();
                    let given = view.partitions.iter().map(|key| key.partition).collect();
                    let generation = view.identity.generation;
                    self.note_given(member_number, generation, given);
                }
            }
            (GroupRequestKind::Commit { .. } | GroupRequestKind::Fetch { .. }, _) => {}
        }
    }
}

/// Whether the answer says to look for another coordinator.
fn is_elsewhere(answer: &GroupResponse) -> bool {
    matches!(
        ErrorCode::from_wire(code_of(answer)),
        Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable)
    )
}

fn code_of(answer: &GroupResponse) -> i16 {
    match answer {
        GroupResponse::Join(answer) => answer.error_code,
        GroupResponse::Sync(answer) => answer.error_code,
        GroupResponse::Heartbeat(answer) => answer.error_code,
        GroupResponse::Leave(answer) => answer.error_code,
        GroupResponse::ConsumerHeartbeat(answer) => answer.error_code,
        GroupResponse::OffsetFetch(answer) => answer.error_code,
        GroupResponse::OffsetCommit(answer) => {
            let partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
            partitions
                .map(|partition| partition.error_code)
                .max()
                .unwrap_or(0)
        }
        _ => 0,
    }
}

/// What a member says, as the group hears it, and in which version.
pub(super) fn question(said: Said) -> (i16, GroupRequest) {
    match said {
        Said::Join(request) => (9, GroupRequest::Join(request)),
        Said::Sync(request) => (5, GroupRequest::Sync(request)),
        Said::Heartbeat(request) => (4, GroupRequest::Heartbeat(request)),
        Said::Leave(mut request) => {
            // This version names members in a list.
            request.member_id = protocol::Str::new();
            (5, GroupRequest::Leave(request))
        }
        Said::Modern(request) => (1, GroupRequest::ConsumerHeartbeat(request)),
    }
}

/// What the group says, as the member hears it.
fn response(answer: GroupResponse) -> Option<Response> {
    Some(match answer {
        GroupResponse::Join(answer) => Response::Join(answer),
        GroupResponse::Sync(answer) => Response::Sync(answer),
        GroupResponse::Heartbeat(answer) => Response::Heartbeat(answer),
        GroupResponse::Leave(answer) => Response::Leave(answer),
        GroupResponse::ConsumerHeartbeat(answer) => Response::Modern(answer),
        _ => return None,
    })
}
