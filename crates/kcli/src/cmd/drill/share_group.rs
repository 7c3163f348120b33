//! The share group of `kcli drill kill --share-group`. It has the name of the drill's topic, and is deleted with it.

use std::time::Duration;

use client::admin::{AlterOp, Resource, ResourceKind};
use client::{Admin, ShareConfig};
use lab::check::shares::ShareVerdict;
use lab::load::numbered::ShareMembers;
use tokio::time::timeout;

use super::fields::shown;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::note;

const OFFSET_RESET_KEY: &str = "share.auto.offset.reset";
/// How long the deletion may take. It never ends if the group's coordinator stays down.
const DELETED_WITHIN: Duration = Duration::from_secs(10);

/// Starts the members of a group that consumes the topic from its first record.
pub(super) async fn start(
    admin: &Admin,
    topic: &str,
    context: &CommandContext,
) -> Result<ShareMembers> {
    alter_offset_reset(admin, topic, AlterOp::Set("earliest".to_owned())).await?;
    let config = ShareConfig::new(topic, [topic]);
    Ok(ShareMembers::start(admin.client(), &context.settings.consumer, &config).await?)
}

/// Deletes the group and its config, unless they are needed for inspection.
pub(super) async fn clear_up(admin: &Admin, group: &str, is_needed: bool) {
    let delete = async {
        alter_offset_reset(admin, group, AlterOp::Delete).await?;
        let results = admin.delete_groups(&[group]).await?;
        results.into_iter().try_for_each(|(_, result)| result)
    };
    if is_needed || !matches!(timeout(DELETED_WITHIN, delete).await, Ok(Ok(()))) {
        note(&format!(
            "share group {group} was kept; delete it with `kcli group delete {group}`"
        ));
    }
}

async fn alter_offset_reset(admin: &Admin, group: &str, change: AlterOp) -> client::Result<()> {
    let resource = Resource {
        kind: ResourceKind::Group,
        name: group.to_owned(),
    };
    admin
        .alter_configs(&resource, &[(OFFSET_RESET_KEY.to_owned(), change)], false)
        .await
}

/// The longest pause, formatted for display.
pub(super) fn pause(verdict: &ShareVerdict) -> String {
    shown(Duration::from_secs_f64(verdict.longest_pause_ms / 1e3))
}

/// The verdict in one sentence.
pub(super) fn sentence(verdict: &ShareVerdict) -> String {
    if !verdict.is_clean() {
        return format!(
            "BROKEN: the share group lost {} acknowledged records, and delivered {} after their accept was confirmed",
            verdict.lost, verdict.delivered_after_accept
        );
    }
    format!(
        "The share group accepted {} records and lost none; {} were delivered again, and it paused for {} at most",
        verdict.accepted,
        verdict.delivered_again,
        pause(verdict)
    )
}
