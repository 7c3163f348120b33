//! `kcli migrate plan --from`.

use mirror::migrate::MigrationPlan;

use crate::cmd::mirror::{print_warnings, topic_rows};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, ObjectFields, ReportPage, fact, note};

/// Shows what would move. Fails if something stands in the way.
pub(super) fn show(plan: &MigrationPlan, context: &CommandContext) -> Result {
    let (rows, obstacles) = (topic_rows(), plan.all_obstacles());
    let names = |wanted: fn(bool) -> bool| {
        let groups = plan
            .groups
            .iter()
            .filter(|(_, has_members)| wanted(*has_members));
        fact(groups.map(|(name, _)| name).collect::<Vec<_>>())
    };
    let (json, shown) = ObjectFields::default()
        .json_only("topics", fact(rows.objects(&plan.topics)))
        .with("groups", "groups", names(|_| true))
        .with(
            "with members",
            "activeGroups",
            names(|has_members| has_members),
        )
        .with("ACLs", "acls", fact(plan.acl_count))
        .with("quotas", "quotas", fact(plan.quota_count))
        .json_only("remarks", fact(&plan.remarks))
        .json_only("warnings", fact(&plan.warnings))
        .json_only("obstacles", fact(&obstacles))
        .into_parts();
    let page = ReportPage::from(rows.table(&plan.topics)).facts(shown);
    context.output.print(&CommandReport::new(&json, page))?;
    for remark in &plan.remarks {
        context.remark(&format!("note: {remark}"));
    }
    print_warnings(&plan.warnings);
    for obstacle in &obstacles {
        note(&format!("error: {obstacle}"));
    }
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(CommandFailure::reported(ExitReason::Failed))
    }
}
