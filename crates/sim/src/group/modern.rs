//! The real client's member of a consumer group (KIP-848), with times that suit a run of some seconds.

use std::time::Duration;

use client::GroupConfig;
use client::group::member::{Member, Modern, Patience};

use crate::random::ms;

/// So long a member may take to give up what it must.
pub(super) const POLL_INTERVAL_MAX: Duration = ms(1500);

/// A member that is in no group yet.
pub(super) fn machine(group_id: String, member_id: String) -> Member {
    let config = GroupConfig {
        group_id,
        heartbeat_interval: ms(200),
        poll_interval_max: POLL_INTERVAL_MAX,
        ..GroupConfig::default()
    };
    let timeout = Patience::new(ms(30), ms(200));
    Member::Modern(Modern::new(config, String::new(), member_id, timeout))
}
