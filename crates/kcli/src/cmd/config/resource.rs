//! Resources with configs, written as `TYPE/NAME`.

use client::Error;
use client::admin::{Resource, ResourceKind};
use config::ConfigKeyScope;
use types::ErrorCode;

use crate::failure::CommandFailure;
use crate::nearest::{config_key_hint, with_key_hints};
use crate::notation::{SEPARATORS, node_id};
use crate::numbers;

/// Reads `topic/NAME`, `broker/ID`, `broker/default` or `group/NAME`.
pub(crate) fn parse(text: &str) -> Result<Resource, String> {
    let hint = || {
        format!(
            "{text:?}: expected topic/NAME, broker/ID, broker/default (all brokers), group/NAME or broker-logger/ID"
        )
    };
    // `1` or `node-1` could be the name of a topic or group.
    if text.contains(SEPARATORS)
        && let Ok(id) = node_id(text)
    {
        return Ok(Resource::broker(id));
    }
    let (kind, name) = text.split_once(SEPARATORS).ok_or_else(hint)?;
    match kind {
        "topic" | "topics" if !name.is_empty() => Ok(Resource::topic(name)),
        "group" | "groups" if !name.is_empty() => Ok(Resource {
            kind: ResourceKind::Group,
            name: name.to_owned(),
        }),
        "broker" | "brokers" => {
            let is_default = matches!(name, "" | "default" | "*");
            if !is_default && numbers::natural::<i32>(name).is_none() {
                return Err(format!(
                    "{name:?} is not a broker id: expected a number or default"
                ));
            }
            Ok(Resource {
                kind: ResourceKind::Broker,
                name: if is_default {
                    String::new()
                } else {
                    name.to_owned()
                },
            })
        }
        _ => Err(hint()),
    }
}

/// The resource as it is written on the command line.
pub(crate) fn display(resource: &Resource) -> String {
    match resource.kind {
        ResourceKind::Topic => format!("topic/{}", resource.name),
        ResourceKind::Broker if resource.name.is_empty() => "broker/default".to_owned(),
        ResourceKind::Broker => format!("broker/{}", resource.name),
        ResourceKind::Group => format!("group/{}", resource.name),
    }
}

/// The scope of the resource's config keys.
pub(crate) fn scope(resource: &Resource) -> ConfigKeyScope {
    match resource.kind {
        ResourceKind::Topic => ConfigKeyScope::Topic,
        ResourceKind::Broker => ConfigKeyScope::Broker,
        ResourceKind::Group => ConfigKeyScope::Group,
    }
}

/// The known key that is most like an unknown one.
pub(crate) fn nearest_key(resource: &Resource, key: &str) -> Option<String> {
    config_key_hint(scope(resource), key)
}

/// A broker's error about a resource, with the nearest known key or topic as a hint.
pub(crate) async fn explain<'k>(
    admin: &client::Admin,
    resource: &Resource,
    keys: impl Iterator<Item = &'k str>,
    error: Error,
) -> CommandFailure {
    if error.code() == Some(ErrorCode::UnknownTopicOrPartition) {
        return crate::topics::explain(admin.client(), &resource.name, error).await;
    }
    with_key_hints(error.into(), scope(resource), keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resources_are_written_with_their_type() {
        for (text, shown) in [
            ("topic/a/b", "topic/a/b"),
            ("broker/1", "broker/1"),
            ("node:1", "broker/1"),
            ("group:a/b", "group/a/b"),
            ("broker/", "broker/default"),
            ("broker/default", "broker/default"),
            ("group/a", "group/a"),
        ] {
            assert_eq!(parse(text).map(|r| display(&r)).as_deref(), Ok(shown));
        }
        for text in [
            "cities",
            "node-1",
            "topic/",
            "broker/x",
            "broker/2147483648",
            "user/a",
            "group/",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_mistyped_key_finds_the_right_one() {
        let topic = parse("topic/a").expect("a topic");
        let hint = nearest_key(&topic, "retention.m").expect("a hint");
        assert!(hint.contains("retention.ms"), "{hint}");
        assert_eq!(nearest_key(&topic, "retention.ms"), None);
    }
}
