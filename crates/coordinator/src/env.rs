//! What a decision may look at, and where it puts what follows from it.

use std::sync::Arc;

use metadata::MetadataImage;
use protocol::Str;
use types::Uuid;

use crate::record::{GroupId, GroupRecord};
use crate::request::GroupResponse;
use crate::runtime::{CoordinatorTime, RequestId};
use crate::settings::GroupCoordinatorConfig;
use crate::timers::GroupTimers;

/// Who sent a request.
#[derive(Clone, Debug)]
pub struct GroupCaller {
    /// What the client calls itself; empty if it does not say.
    pub client_id: Str,
    /// Its address, with a slash before it as Kafka shows it.
    pub client_host: Str,
    /// The version of the request.
    pub version: i16,
    /// Random, for the id of a member that has none yet.
    pub fresh_id: Uuid,
    /// Limits what the client's pattern subscription matches. Set for heartbeats if there is an authorizer.
    pub topic_filter: Option<Arc<dyn DescribableTopics>>,
}

/// The topics that one client may describe.
pub trait DescribableTopics: std::fmt::Debug + Send + Sync {
    /// Whether the ACLs of this image let the client describe the topic.
    fn may_describe(&self, image: &MetadataImage, topic: &str) -> bool;
}

/// Which request of whom is being decided.
#[derive(Clone, Copy, Debug)]
pub struct GroupCall<'a> {
    /// The group that is asked.
    pub id: &'a GroupId,
    /// Who asks.
    pub caller: &'a GroupCaller,
    /// Names the request for its answer.
    pub token: RequestId,
}

/// Who commits or fetches offsets, as the request says.
#[derive(Clone, Copy, Debug)]
pub struct CommitterIdentity<'a> {
    /// Empty for one that belongs to no group.
    pub member_id: &'a str,
    /// Generation of a classic group, member epoch of a consumer group; -1 for none.
    pub generation_or_epoch: i32,
    /// Of a static member.
    pub instance_id: Option<&'a str>,
    /// The version of the request.
    pub version: i16,
    /// Whether it is a producer that commits in its transaction.
    pub is_transactional: bool,
}

impl CommitterIdentity<'_> {
    /// Whether it says nothing of a member. Producers from before KIP-447 cannot, and are believed.
    pub(crate) const fn is_outside(&self) -> bool {
        self.generation_or_epoch < 0 && self.member_id.is_empty() && self.instance_id.is_none()
    }
}

/// What one group sees of a step.
#[derive(Debug)]
pub struct GroupEnvironment<'a> {
    /// What time it is.
    pub now: CoordinatorTime,
    /// What the cluster has decided.
    pub image: &'a MetadataImage,
    /// The broker's configuration.
    pub settings: &'a GroupCoordinatorConfig,
    /// When to be woken.
    pub timers: &'a mut GroupTimers,
    /// What follows from the step.
    pub out: &'a mut CoordinatorResult,
}

/// What follows from a step: records to be appended as one batch, and answers that leave once that
/// batch, and all that the group wrote before, is committed.
#[derive(Debug, Default)]
pub struct CoordinatorResult {
    pub(crate) records: Vec<GroupRecord>,
    pub(crate) answers: Vec<(GroupId, RequestId, GroupResponse)>,
}

impl CoordinatorResult {
    /// One more record of the step's batch.
    pub fn record(&mut self, record: GroupRecord) {
        self.records.push(record);
    }

    /// The answer to a request, of this step or of an earlier one, that concerns `group`.
    pub fn answer(&mut self, group: &GroupId, token: RequestId, answer: GroupResponse) {
        self.answers.push((Arc::clone(group), token, answer));
    }
}
