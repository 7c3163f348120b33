//! `kcli balance plan`.

use balance::balancer::describe_plan;
use balance::queries::{BalanceStatus, StepDescription};
use balance::steps::{BalanceGoal, BalancePlan};
use client::Admin;
use inspect::reassignments::placement::PlacementSnapshot;
use inspect::reassignments::plan::LocalPlan;

use super::summary;
use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::output::{CommandReport, ReportPage, RowFields, fact};

/// Prints the controller's plan, or a local one if the cluster has no balancer.
pub(super) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let has_balancer = inspect::balancer::is_supported(&admin).await?;
    let (status, planner) = if has_balancer {
        (
            controllers::wait_for(&admin, Box::pin(inspect::balancer::status(&admin))).await?,
            "controller",
        )
    } else {
        (plan_locally(&admin).await?, "kcli")
    };
    let (json, facts) = summary::fields(&status)
        .with("Planned by", "plannedBy", fact(planner))
        .json_only("steps", fact(&status.steps))
        .into_parts();
    let mut page = ReportPage::default().facts(facts);
    if !status.steps.is_empty() {
        page = page.title(summary::title(
            "Steps",
            status.steps.len(),
            status.step_count,
        ));
    }
    let table = ReportPage::unless_empty(rows().table(&status.steps), &context.output);
    let page = page
        .followed_by(table)
        .followed_by(summary::obstacles(&status));
    context.output.print(&CommandReport::new(&json, page))?;
    if status.step_count > 0 {
        context.remark(&if has_balancer {
            format!("note: raudal.balance.mode is {}; the controller carries out all steps in the mode auto", status.mode.name())
        } else {
            "note: to carry out this plan, run `kcli partition rebalance`".to_owned()
        });
    }
    Ok(())
}

async fn plan_locally(admin: &Admin) -> Result<BalanceStatus> {
    let cluster = admin.describe_cluster().await?;
    let inventory = inspect::reassignments::brokers(admin, &cluster, &[]).await;
    let model = inventory.model(&PlacementSnapshot::snapshot(admin).await?, |_| true);
    let local = LocalPlan::new(&model, &inventory.settings, BalanceGoal::DiskUsage);
    let mut waiting = local.caveats(&inventory.brokers);
    waiting.push("traffic is not considered, because this cluster does not report it".to_owned());
    let mut plan = BalancePlan {
        steps: local.steps.into_values().collect(),
        unmet: local.unmet,
        ..BalancePlan::default()
    };
    plan.steps.sort_by_key(|step| step.goal);
    Ok(BalanceStatus {
        waiting,
        ..describe_plan(&model, &plan, &inventory.settings)
    })
}

fn rows<'a>() -> RowFields<'a, StepDescription> {
    let name = |step: &StepDescription| format!("{}/{}", step.topic, step.partition);
    RowFields::new(name)
        .text("PARTITION", "partition", move |step| fact(name(step)))
        .wide("STEP", "kind", |step| fact(step.kind))
        .text("FROM", "from", |step| fact(&step.from))
        .text("TO", "to", |step| {
            step.directory.as_ref().map_or_else(|| fact(&step.to), fact)
        })
        .number("SIZE", "bytes", |step| summary::bytes(step.bytes))
        .text("GOAL", "goal", |step| fact(step.goal))
        .text("REASON", "reason", |step| fact(&step.reason))
}
