//! Parses the arguments of `events`, `history` and `describe --at`.

use inspect::timeline::{EventCode, EventSubject, LIMIT_MAX};
use types::{Clock as _, SystemClock, TimestampMs};

use crate::nearest::did_you_mean;
use crate::notation::SEPARATORS;
use crate::time_spec;

const KINDS: [&str; 14] = [
    "topic",
    "partition",
    "broker",
    "controller",
    "group",
    "user",
    "acl",
    "quota",
    "token",
    "feature",
    "client-metrics",
    "subject",
    "transactional-id",
    "cluster",
];

/// `@-10m`; the `@` may be left out.
pub(crate) fn moment(text: &str) -> Result<TimestampMs, String> {
    let text = text.strip_prefix('@').unwrap_or(text);
    time_spec::parse(text, SystemClock::new().wall_ms())
}

/// What events are about, as events name it.
pub(super) fn about(text: &str) -> Result<String, String> {
    let (kind, name) = text.split_once(SEPARATORS).unwrap_or((text, ""));
    let kind = kind
        .strip_suffix('s')
        .filter(|it| KINDS.contains(it))
        .unwrap_or(kind);
    if !KINDS.contains(&kind) {
        return Err(format!(
            "expected TYPE/NAME, such as topic/{text}; available types: {}",
            KINDS.join(", ")
        ));
    }
    // Other commands name a partition TOPIC/0, and a user without the type.
    let name = match kind {
        "partition" => name.replace(SEPARATORS, "-"),
        "acl" if !name.is_empty() && !name.contains(':') => format!("User:{name}"),
        _ => name.to_owned(),
    };
    Ok(EventSubject::Other(kind, &name).to_string())
}

pub(super) fn code(text: &str) -> Result<EventCode, String> {
    let names = || EventCode::ALL.iter().map(|code| code.name());
    EventCode::named(text).ok_or_else(|| {
        let all = || {
            format!(
                "available codes: {}",
                names().collect::<Vec<_>>().join(", ")
            )
        };
        did_you_mean(text, names()).unwrap_or_else(all)
    })
}

pub(super) fn limit(text: &str) -> Result<usize, String> {
    let limit = text.parse().ok().filter(|it| (1..=LIMIT_MAX).contains(it));
    limit.ok_or_else(|| format!("expected a number from 1 to {LIMIT_MAX}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resources_are_named_as_in_other_commands() {
        for (typed, meant) in [
            ("topics/a", "topic/a"),
            ("partition/a/0", "partition/a-0"),
            ("acl/ana", "acl/User:ana"),
            ("acls", "acl"),
            ("subjects/a-value", "subject/a-value"),
            ("group/a/b", "group/a/b"),
        ] {
            assert_eq!(about(typed).as_deref(), Ok(meant));
        }
        assert!(about("cities").is_err_and(|why| why.contains("topic/cities")));
    }
}
