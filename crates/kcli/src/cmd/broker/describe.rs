//! `kcli broker describe`.

use super::find::{BrokerIdArgs, find};
use super::{list, logdirs};
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{ColorTone, CommandReport, ObjectFields, ReportPage, TableCell, fact, note};
use crate::partial::{self, MissingBrokerData};

/// Describes one broker.
pub(crate) async fn run(one: &BrokerIdArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let described = &find(&admin, one.id).await?;
    let topics = admin.client().all_topics().await?;
    let leads = inspect::brokers::leads(&topics, one.id);
    let replicas = inspect::brokers::replicas(&topics, one.id);
    let broker = &described.broker;
    let (mut dirs, mut drains, mut missing) = (Vec::new(), None, None);
    let mut status = list::status(described, None);
    if described.is_fenced == Some(true) {
        note("warning: the log directories are unknown, because the broker is fenced");
    } else {
        match admin.describe_log_dirs(one.id).await {
            Ok(found) => {
                dirs.push((broker.id, found));
                drains = inspect::brokers::is_draining(&admin, one.id).await;
                status = list::status(described, drains);
            }
            Err(error @ client::Error::Refused(_)) => return Err(error.into()),
            Err(error) => {
                status = TableCell::toned("no answer", ColorTone::Bad);
                missing = Some(MissingBrokerData::new("log directories", one.id, &error));
            }
        }
    }
    let dirs_json = (!dirs.is_empty()).then(|| logdirs::json(&dirs, false));
    let (json, facts) = ObjectFields::default()
        .with("broker", "id", fact(broker.id))
        .json_only("host", fact(&broker.address.host))
        .json_only("port", fact(broker.address.port))
        .shown_only("address", broker.address.to_string())
        .json_only("isFenced", fact(described.is_fenced))
        .json_only("isDraining", fact(drains))
        .shown_only("status", status)
        .with("rack", "rack", fact(&broker.rack))
        .with("leads", "leads", fact(leads))
        .with("replicas", "replicas", fact(replicas))
        .json_only("logDirs", fact(dirs_json))
        .into_parts();
    let mut page = ReportPage::default().facts(facts);
    if !dirs.is_empty() {
        page = page.table(logdirs::table(&dirs));
    }
    context.output.print(&CommandReport::new(&json, page))?;
    partial::finish(missing)
}
