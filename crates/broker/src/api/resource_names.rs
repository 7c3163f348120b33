//! The resources that a forwarded request names, for the audit log. No value of a config or credential is among them.

use bytes::Bytes;
use metadata::MetadataImage;
use protocol::frame::decode_body;
use protocol::messages as m;
use protocol::{ApiKey, Str};
use types::TopicId;

/// A request may name any number of resources that do not exist, with names of any length.
const NAMES_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 255;

/// `None` if the request is malformed, or has no resources.
pub(super) fn of(
    image: &MetadataImage,
    key: ApiKey,
    version: i16,
    body: Bytes,
) -> Option<Vec<String>> {
    macro_rules! names {
        ($request:ty, |$value:ident| $names:expr) => {{
            let $value: $request = decode_body(body, version).ok()?;
            Some(bounded($names))
        }};
    }
    let any = |name: Option<Str>| name.unwrap_or_else(|| Str::from_static("*"));
    match key {
        ApiKey::CreateTopics => names!(m::create_topics::CreateTopicsRequest, |request| request
            .topics
            .iter()
            .map(|topic| &topic.name)),
        ApiKey::CreatePartitions => {
            names!(m::create_partitions::CreatePartitionsRequest, |request| {
                request.topics.iter().map(|topic| &topic.name)
            })
        }
        ApiKey::DeleteTopics => names!(m::delete_topics::DeleteTopicsRequest, |request| {
            let name_of = |id| {
                image
                    .topic_by_id(TopicId(id))
                    .map_or("?", |topic| topic.name())
            };
            let topics = request.topics.iter().map(move |topic| {
                topic
                    .name
                    .as_deref()
                    .unwrap_or_else(|| name_of(topic.topic_id))
            });
            request.topic_names.iter().map(|name| &**name).chain(topics)
        }),
        ApiKey::AlterConfigs => names!(m::alter_configs::AlterConfigsRequest, |request| request
            .resources
            .iter()
            .map(|resource| &resource.resource_name)),
        ApiKey::IncrementalAlterConfigs => names!(
            m::incremental_alter_configs::IncrementalAlterConfigsRequest,
            |request| request
                .resources
                .iter()
                .map(|resource| &resource.resource_name)
        ),
        ApiKey::AlterPartitionReassignments => names!(
            m::alter_partition_reassignments::AlterPartitionReassignmentsRequest,
            |request| request.topics.iter().map(|topic| &topic.name)
        ),
        ApiKey::ElectLeaders => names!(m::elect_leaders::ElectLeadersRequest, |request| request
            .topic_partitions
            .iter()
            .flatten()
            .map(|topic| &topic.topic)),
        ApiKey::CreateAcls => names!(m::create_acls::CreateAclsRequest, |request| request
            .creations
            .iter()
            .map(|acl| format!("{} on {}", acl.principal, acl.resource_name))),
        ApiKey::DeleteAcls => names!(m::delete_acls::DeleteAclsRequest, |request| request
            .filters
            .into_iter()
            .map(|acl| format!(
                "{} on {}",
                any(acl.principal_filter),
                any(acl.resource_name_filter)
            ))),
        ApiKey::AlterUserScramCredentials => names!(
            m::alter_user_scram_credentials::AlterUserScramCredentialsRequest,
            |request| {
                let deleted = request.deletions.iter().map(|user| &user.name);
                deleted.chain(request.upsertions.iter().map(|user| &user.name))
            }
        ),
        ApiKey::AlterClientQuotas => names!(
            m::alter_client_quotas::AlterClientQuotasRequest,
            |request| {
                let entities = request.entries.into_iter().flat_map(|entry| entry.entity);
                entities.map(|entity| format!("{} {}", entity.entity_type, any(entity.entity_name)))
            }
        ),
        ApiKey::UpdateFeatures => {
            names!(m::update_features::UpdateFeaturesRequest, |request| request
                .feature_updates
                .iter()
                .map(|update| &update.feature))
        }
        ApiKey::UnregisterBroker => {
            names!(m::unregister_broker::UnregisterBrokerRequest, |request| [
                request.broker_id
            ]
            .into_iter())
        }
        _ => None,
    }
}

fn bounded(mut names: impl Iterator<Item = impl std::fmt::Display>) -> Vec<String> {
    let shorten = |name| format!("{name}").chars().take(NAME_CHARS_MAX).collect();
    let mut shown: Vec<String> = names.by_ref().take(NAMES_MAX).map(shorten).collect();
    let more = names.count();
    if more > 0 {
        shown.push(format!("and {more} more"));
    }
    shown
}
