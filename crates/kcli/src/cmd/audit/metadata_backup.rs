//! The part of `kcli audit --remote` that verifies the metadata backup.

use client::Admin;
use inspect::remote::ClusterRemoteStatus;
use serde::Serialize;
use tiering::restore_queries::MetadataBackupAudit;

use crate::context::CommandContext;
use crate::failure::CommandFailure;
use crate::time_spec;

/// The steward's response, or why there is none.
#[derive(Debug, Default, Serialize)]
pub(super) struct BackupAuditResult {
    #[serde(flatten)]
    pub(super) audit: MetadataBackupAudit,
    pub(super) error: Option<String>,
}

pub(super) async fn run(
    admin: &Admin,
    remote: &ClusterRemoteStatus,
    context: &CommandContext,
) -> BackupAuditResult {
    let mut result = BackupAuditResult::default();
    let Some((id, _)) = remote.statuses().find(|(_, status)| status.is_steward) else {
        result.error = Some("the broker that uploads the metadata has not responded".to_owned());
        return result;
    };
    match admin.ask(id, MetadataBackupAudit::SUBJECT, &()).await {
        Ok(audit) => result.audit = audit,
        Err(error) => result.error = Some(CommandFailure::from(error).message),
    }
    if let Some(taken_ms) = result.audit.backup_at {
        let time = time_spec::display(taken_ms);
        context.remark(&format!(
            "a restore would use the metadata backup from {time}"
        ));
    }
    result
}
