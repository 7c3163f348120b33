//! `kcli quota list`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{QuotaFilter, QuotaMatch};
use inspect::access::quotas::by_entity;

use super::entity::{self, QuotaEntityOptions, QuotaEntityType};
use super::rows;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::nearest::no_match;
use crate::output::note;

const EXAMPLES: &str = "\
Examples:
  kcli quota list                    all quotas
  kcli quota list user alice         alice's quotas, including per-client ones
  kcli quota list client billing-1";

/// List quotas.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct QuotaListArgs {
    /// List only quotas of this entity type: user, client or ip
    #[arg(value_name = "KIND", value_parser = entity::kind)]
    kind: Option<QuotaEntityType>,
    /// List only quotas for this entity name, or `default` for the default quotas
    #[arg(value_name = "NAME", add = ArgValueCompleter::new(complete::users))]
    name: Option<String>,
    #[command(flatten)]
    more: QuotaEntityOptions,
}

/// Lists them.
pub(crate) async fn run(list: QuotaListArgs, context: &CommandContext) -> Result {
    let filter = list.filter()?;
    let admin = context.admin().await?;
    let listing = admin.describe_quotas(&filter).await?;
    let rows = rows::rows(|quota| quota);
    let quotas = by_entity(&listing.quotas);
    context.output.print(&rows.report(&quotas))?;
    if let Some(name) = list.name.as_ref().filter(|_| quotas.is_empty()) {
        let all = by_entity(&admin.describe_quotas(&QuotaFilter::default()).await?.quotas);
        let entities = all.iter().map(|quota| &quota.clients);
        let parts = entities.flat_map(|entity| [&entity.user, &entity.client_id, &entity.ip]);
        let known = parts.filter_map(|whom| whom.as_ref()?.name());
        context.remark(&no_match("no listed quota is for", name, known));
    }
    tell_unknown(listing.unknown_count);
    Ok(())
}

impl QuotaListArgs {
    fn filter(&self) -> Result<QuotaFilter> {
        let client = self.more.client(self.kind)?.map(QuotaMatch::Only);
        let mut filter = QuotaFilter {
            client_id: client,
            ..QuotaFilter::default()
        };
        if let Some(kind) = self.kind {
            let wanted = self.more.wanted(kind, self.name.as_deref())?;
            let of_kind = match kind {
                QuotaEntityType::User => &mut filter.user,
                QuotaEntityType::Client => &mut filter.client_id,
                QuotaEntityType::Ip => &mut filter.ip,
            };
            *of_kind = Some(wanted);
        }
        Ok(filter)
    }
}

/// Says that there are quotas which this version cannot show.
pub(super) fn tell_unknown(count: usize) {
    if count > 0 {
        note(&format!(
            "warning: {count} more quotas have a type that this version of kcli does not recognize"
        ));
    }
}
