//! `kcli mirror plan`.

use mirror::SchemaComparison;
use mirror::topics::PlannedTopic;
use serde_json::json;

use super::file::MirrorFlowArgs;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, ObjectFields, ReportPage, RowFields, TableCell, fact,
};

/// Shows what each flow would copy. Fails if a topic or a schema cannot be copied.
pub(super) async fn run(flows: &MirrorFlowArgs, context: &CommandContext) -> Result {
    let settings = flows.read(context)?;
    for note in &settings.notes {
        context.remark(&format!("note: {note}"));
    }
    let (mut all, mut page, mut is_possible) = (Vec::new(), ReportPage::default(), true);
    for flow in flows.enabled(&settings)? {
        let plan = mirror::flow::plan(flow).await?;
        let (schemas, mut obstacles): (_, Vec<String>) = match &plan.schemas {
            Ok(schemas) => {
                let conflicts = schemas.iter().flat_map(|compared| &compared.conflicts);
                let line = |(subject, why)| format!("subject {subject} cannot be copied: {why}");
                (schemas.as_ref(), conflicts.map(line).collect())
            }
            Err(error) => (None, vec![format!("schemas cannot be copied: {error}")]),
        };
        obstacles.extend(plan.obstacles);
        for remark in &plan.remarks {
            context.remark(&format!("note: {}: {remark}", flow.name()));
        }
        super::print_warnings(&plan.warnings);
        is_possible &=
            obstacles.is_empty() && plan.topics.iter().all(|topic| topic.obstacle.is_none());
        let rows = topic_rows();
        let facts = ObjectFields::default()
            .with("flow", "flow", fact(flow.name()))
            .with("groups", "groups", fact(&plan.groups))
            .with("ACLs", "acls", fact(plan.acl_count));
        let facts = with_schemas(facts, schemas);
        let (json, shown) = with_reasons(facts, "obstacle", "obstacles", &obstacles)
            .json_only("remarks", fact(&plan.remarks))
            .json_only("topics", fact(rows.objects(&plan.topics)))
            .into_parts();
        all.push(json);
        page = page.facts(shown).table(rows.table(&plan.topics));
    }
    context
        .output
        .print(&CommandReport::new(&json!(all), page))?;
    match is_possible {
        true => Ok(()),
        false => Err(CommandFailure::reported(ExitReason::Failed)),
    }
}

/// Adds the result of comparing the two schema registries.
pub(super) fn with_schemas(
    facts: ObjectFields,
    schemas: Option<&SchemaComparison>,
) -> ObjectFields {
    let value = schemas.map_or_else(
        || fact(()),
        |compared| {
            let (count, missing) = (compared.version_count, compared.missing_count);
            let conflicts = compared.conflicts.iter();
            let conflicts: Vec<_> = conflicts
                .map(|(subject, reason)| json!({"subject": subject, "reason": reason}))
                .collect();
            fact(json!({"versions": count, "missing": missing, "conflicts": conflicts}))
                .shown(format!("versions: {count}; not in the target: {missing}"))
        },
    );
    facts.with("schemas", "schemas", value)
}

/// Adds the reasons for a failure: one line each under `label`, and a JSON array under `key`.
pub(super) fn with_reasons(
    facts: ObjectFields,
    label: &'static str,
    key: &str,
    reasons: &[String],
) -> ObjectFields {
    let add = |facts: ObjectFields, reason| {
        facts.shown_only(label, TableCell::toned(reason, ColorTone::Bad))
    };
    let facts = reasons.iter().fold(facts, add);
    facts.json_only(key, fact(reasons))
}

/// The table of topics that would be copied.
pub(in crate::cmd) fn topic_rows<'a>() -> RowFields<'a, PlannedTopic> {
    RowFields::new(|topic: &PlannedTopic| topic.name.clone())
        .text("TOPIC", "topic", |topic| fact(&topic.name))
        .text("COPY", "copy", |topic| fact(&topic.remote))
        .number("PARTITIONS", "partitions", |topic| {
            fact(topic.partition_count)
        })
        .number("REPLICAS", "replicas", |topic| {
            fact(topic.replication_factor)
        })
        .text("ACTION", "action", |topic| match &topic.obstacle {
            Some(why) => fact("refused").shown(why).toned(ColorTone::Bad),
            None if topic.existing_count == 0 => fact("create"),
            None if topic.existing_count < topic.partition_count => fact("grow"),
            None => fact("continue"),
        })
        .text("CONFIGS", "configs", |topic| {
            let set = topic
                .configs
                .iter()
                .map(|(key, value)| format!("{key}={value}"));
            let refused = topic.refused_keys.iter().map(|key| format!("(not {key})"));
            fact(&topic.configs).shown(set.chain(refused).collect::<Vec<_>>().join(" "))
        })
        .json_only("refusedConfigs", |topic| fact(&topic.refused_keys))
        .json_only("obstacle", |topic| fact(&topic.obstacle))
}
