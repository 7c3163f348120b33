//! Lists the groups of a cluster. Each broker lists the groups that it coordinates.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse};

use super::super::Admin;
use super::GroupType;
use crate::coordinator::CoordinatorKeyType;
use crate::request::RequestTarget;
use crate::{Error, Result};

/// The first version of `ListGroups` with states, that of Kafka 2.6.
const STATES_SINCE: i16 = 4;

/// Which groups to list. Empty lists mean all groups.
#[derive(Debug, Clone, Default)]
pub struct GroupFilter {
    /// Only groups in one of these states, in Kafka's words: `Stable`, `Empty`, ….
    pub states: Vec<String>,
    /// Only groups of one of these types.
    pub types: Vec<GroupType>,
}

/// A group in the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedGroup {
    /// The group's id.
    pub group_id: String,
    /// `consumer`, `connect`, …; empty for a group that only stores offsets.
    pub protocol_type: String,
    /// The state in Kafka's words; empty if it is unknown.
    pub state: String,
    /// The group's protocol.
    pub group_type: GroupType,
    /// The broker that coordinates the group.
    pub coordinator: i32,
}

/// The groups that the brokers listed.
#[derive(Debug, Clone, Default)]
pub struct GroupListing {
    /// The groups by id.
    pub groups: Vec<ListedGroup>,
    /// Brokers that did not answer. Their groups are missing in `groups`. A client that accepts
    /// [partial results](crate::Client::with_partial_results) adds the brokers of coordinators that have no successor.
    pub failed: Vec<(i32, Error)>,
}

impl Admin {
    /// Lists the groups of all brokers.
    ///
    /// # Errors
    /// No broker answered, each within `default.api.timeout.ms`, or a broker is too old for the filter.
    pub async fn list_groups(&self, filter: &GroupFilter) -> Result<GroupListing> {
        let list = |node_id| self.list_groups_of(node_id, filter);
        let (groups, failed) = self
            .list_of_all_brokers(CoordinatorKeyType::Group, list)
            .await?;
        let by_name = groups.into_iter().map(|it| (it.group_id.clone(), it));
        let groups = BTreeMap::from_iter(by_name).into_values().collect();
        Ok(GroupListing { groups, failed })
    }

    /// Lists the groups that one broker coordinates.
    ///
    /// # Errors
    /// The broker did not answer within `default.api.timeout.ms`, or is too old for the filter.
    pub async fn list_groups_of(
        &self,
        node_id: i32,
        filter: &GroupFilter,
    ) -> Result<Vec<ListedGroup>> {
        let names = |names: &mut dyn Iterator<Item = &str>| names.map(Str::from).collect();
        let request = ListGroupsRequest {
            states_filter: names(&mut filter.states.iter().map(String::as_str)),
            types_filter: names(&mut filter.types.iter().map(GroupType::name)),
        };
        let check = |response: &ListGroupsResponse| {
            let what = || format!("list groups of broker {node_id}");
            Error::check(response.error_code, None, what)
        };
        let make = |_version| request.clone();
        let asked = self
            .client
            .request(RequestTarget::Node(node_id), make, check)
            .await;
        let (version, response) = asked?;
        check(&response)?;
        let groups = response.groups.into_iter().map(|group| ListedGroup {
            group_id: group.group_id.to_string(),
            protocol_type: group.protocol_type.to_string(),
            state: group.group_state.to_string(),
            group_type: GroupType::from_name(&group.group_type),
            coordinator: node_id,
        });
        let mut groups: Vec<_> = groups.collect();
        if version < STATES_SINCE {
            Box::pin(self.fill_in_states(&mut groups)).await;
        }
        Ok(groups)
    }

    /// The state of a group that cannot be described stays unknown.
    async fn fill_in_states(&self, groups: &mut [ListedGroup]) {
        let names = Vec::from_iter(groups.iter().map(|group| group.group_id.as_str()));
        let mut described = self.describe_classic(&names).await.unwrap_or_default();
        for group in groups {
            if let Some(Ok(description)) = described.remove(&group.group_id) {
                group.state = description.state;
            }
        }
    }
}
