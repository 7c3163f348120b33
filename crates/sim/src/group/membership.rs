//! Creates the real client's membership state machines, with timeouts that suit a short run.

use std::time::Duration;

use client::GroupConfig;
use client::group::Assignor;
use client::group::member::{Classic, Member, Modern, Patience};

use crate::random::ms;

/// How long a member of the consumer protocol may take to give up revoked partitions.
pub(super) const POLL_INTERVAL_MAX: Duration = ms(1500);

/// A new member of the consumer protocol (KIP-848).
pub(super) fn modern(group_id: String, member_id: String) -> Member {
    let config = GroupConfig {
        group_id,
        heartbeat_interval: ms(200),
        poll_interval_max: POLL_INTERVAL_MAX,
        ..GroupConfig::default()
    };
    let backoff = Patience::new(ms(30), ms(200));
    Member::Modern(Modern::new(config, String::new(), member_id, backoff))
}

/// A new member of the classic protocol. `timeouts` are the session and rebalance timeouts in
/// milliseconds.
pub(super) fn classic(
    group_id: String,
    instance_id: Option<String>,
    timeouts: (i32, i32),
    is_cooperative: bool,
) -> Member {
    let config = GroupConfig {
        group_id,
        instance_id,
        assignors: match is_cooperative {
            true => vec![Assignor::CooperativeSticky],
            false => vec![Assignor::Range, Assignor::CooperativeSticky],
        },
        session_timeout: duration(timeouts.0),
        heartbeat_interval: ms(200),
        poll_interval_max: duration(timeouts.1),
        ..GroupConfig::default()
    };
    let backoff = Patience::new(ms(30), ms(200));
    Member::Classic(Classic::new(config, String::new(), backoff))
}

/// Milliseconds as the plan and the protocol count them.
pub(super) fn duration(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
