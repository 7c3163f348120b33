//! `kcli broker describe`.

use super::find::{BrokerIdArgs, find};
use super::{list, logdirs};
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{CommandReport, ObjectFields, ReportPage, fact};

/// Describes one broker.
pub(crate) async fn run(one: &BrokerIdArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let described = &find(&admin, one.id).await?;
    let topics = admin.client().all_topics().await?;
    let leads = inspect::brokers::leads(&topics, one.id);
    let replicas = inspect::brokers::replicas(&topics, one.id);
    let dirs = match described.is_fenced {
        Some(true) => Vec::new(),
        _ => admin.describe_log_dirs(one.id).await?,
    };
    let drains = match described.is_fenced {
        Some(true) => None,
        _ => inspect::brokers::is_draining(&admin, one.id).await,
    };
    let broker = &described.broker;
    let dirs = &[(broker.id, dirs)];
    let (json, facts) = ObjectFields::default()
        .with("broker", "id", fact(broker.id))
        .json_only("host", fact(&broker.address.host))
        .json_only("port", fact(broker.address.port))
        .shown_only("address", broker.address.to_string())
        .json_only("isFenced", fact(described.is_fenced))
        .json_only("isDraining", fact(drains))
        .shown_only("status", list::status(described, drains))
        .with("rack", "rack", fact(&broker.rack))
        .with("leads", "leads", fact(leads))
        .with("replicas", "replicas", fact(replicas))
        .json_only("logDirs", fact(logdirs::json(dirs, false)))
        .into_parts();
    let page = ReportPage::default()
        .facts(facts)
        .table(logdirs::table(dirs));
    context.output.print(&CommandReport::new(&json, page))
}
