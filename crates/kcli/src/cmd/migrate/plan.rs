//! `kcli migrate plan --from`.

use mirror::migrate::Plan;

use crate::cmd::mirror::topic_rows;
use crate::context::Context;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{Facts, Page, Report, fact, note};

/// Shows what would move. Fails if something stands in the way.
pub(super) fn show(plan: &Plan, context: &Context) -> Result {
    let (rows, obstacles) = (topic_rows(), plan.all_obstacles());
    let names = |wanted: fn(bool) -> bool| {
        let groups = plan
            .groups
            .iter()
            .filter(|(_, has_members)| wanted(*has_members));
        fact(groups.map(|(name, _)| name).collect::<Vec<_>>())
    };
    let (json, shown) = Facts::default()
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
        .json_only("obstacles", fact(&obstacles))
        .into_parts();
    let page = Page::from(rows.table(&plan.topics)).facts(shown);
    context.output.print(&Report::new(&json, page))?;
    for remark in &plan.remarks {
        context.remark(&format!("note: {remark}"));
    }
    for obstacle in &obstacles {
        note(&format!("error: {obstacle}"));
    }
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(Failure::reported(Exit::Failed))
    }
}
