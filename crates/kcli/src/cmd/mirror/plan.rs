//! `kcli mirror plan`.

use mirror::Pair;
use mirror::topics::PlannedTopic;
use serde_json::json;

use super::file::Flows;
use crate::context::Context;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{Facts, Page, Report, Rows, Tone, fact};

/// Shows what each flow would copy. Fails if a topic cannot be copied.
pub(super) async fn run(flows: &Flows, context: &Context) -> Result {
    let settings = flows.read(context)?;
    for note in &settings.notes {
        context.remark(&format!("note: {note}"));
    }
    let (mut all, mut page, mut is_possible) = (Vec::new(), Page::default(), true);
    for flow in flows.enabled(&settings)? {
        let plan = mirror::flow::plan(&Pair::connect(flow).await?).await?;
        is_possible &= plan.topics.iter().all(|topic| topic.obstacle.is_none());
        let rows = topic_rows();
        let (json, shown) = Facts::default()
            .with("flow", "flow", fact(flow.name()))
            .with("groups", "groups", fact(&plan.groups))
            .with("rules of access", "acls", fact(plan.acl_count))
            .json_only("topics", fact(rows.objects(&plan.topics)))
            .into_parts();
        all.push(json);
        page = page.facts(shown).table(rows.table(&plan.topics));
    }
    context.output.print(&Report::new(&json!(all), page))?;
    match is_possible {
        true => Ok(()),
        false => Err(Failure::reported(Exit::Failed)),
    }
}

/// The table of topics that would be copied.
pub(in crate::cmd) fn topic_rows<'a>() -> Rows<'a, PlannedTopic> {
    Rows::new(|topic: &PlannedTopic| topic.name.clone())
        .text("TOPIC", "topic", |topic| fact(&topic.name))
        .text("COPY", "copy", |topic| fact(&topic.remote))
        .number("PARTITIONS", "partitions", |topic| {
            fact(topic.partition_count)
        })
        .number("REPLICAS", "replicas", |topic| {
            fact(topic.replication_factor)
        })
        .text("ACTION", "action", |topic| match &topic.obstacle {
            Some(why) => fact("refused").shown(why).toned(Tone::Bad),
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
