//! Partial results of reading commands: what is available is printed, and what is missing is reported.
//!
//! Each missing item is an error on standard error, and the exit code is then 1.
//! A single value that is unknown is `-` in a table and null in JSON.

use std::collections::BTreeSet;
use std::fmt::Display;

use client::Admin;
use inspect::timeline::UnheardBroker;
use serde_json::{Value, json};
use types::{ErrorCode, OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, note};

/// Connects with an admin client that gives up on the parts of the cluster that are down.
pub(crate) async fn admin(context: &CommandContext) -> Result<Admin> {
    Ok(reader(&context.admin().await?))
}

/// As [`admin`], from a client that is already connected.
pub(crate) fn reader(admin: &Admin) -> Admin {
    // A request that waits for the controllers must not delay those that the broker can answer itself.
    let client = admin.client().without_pipelining();
    Admin::new(client.with_partial_results())
}

/// Warns if a list of groups may be incomplete in a way that this user cannot check.
pub(crate) async fn warn_of_unlisted_groups(admin: &Admin) {
    Box::pin(warn_of_unlisted(admin, "groups", OFFSETS_TOPIC)).await;
}

/// As [`warn_of_unlisted_groups`], for transactions.
pub(crate) async fn warn_of_unlisted_transactions(admin: &Admin) {
    Box::pin(warn_of_unlisted(admin, "transactions", TRANSACTIONS_TOPIC)).await;
}

/// No broker lists what an offline partition of the coordinators' topic holds. Only the topic's metadata shows the gap.
async fn warn_of_unlisted(admin: &Admin, what: &str, topic: &str) {
    let Ok(cluster) = admin.describe_cluster().await else {
        return;
    };
    let brokers = cluster.brokers.iter();
    let fenced: BTreeSet<i32> = brokers
        .filter(|described| described.is_fenced == Some(true))
        .map(|described| described.broker.id)
        .collect();
    // Brokers log a denied lookup, so it is sent only in an outage. It tells a hidden topic from one that does not exist.
    if fenced.is_empty() {
        return;
    }
    let lookup = admin.client().topic(topic).await;
    if lookup.is_err_and(|error| error.code() == Some(ErrorCode::TopicAuthorizationFailed)) {
        note(&format!(
            "warning: {what} may be missing (fenced: {}); checking that requires Describe on topic {topic}",
            inspect::brokers::named(&fenced)
        ));
    }
}

/// The part of a result that one broker has not supplied.
#[derive(Debug)]
pub(crate) struct MissingBrokerData {
    node_id: i32,
    failure: CommandFailure,
}

impl MissingBrokerData {
    /// `what` is a plural, such as `groups`.
    pub(crate) fn new(what: &str, node_id: i32, reason: &impl Display) -> Self {
        let message = format!("{what} of broker {node_id} are missing: {reason}");
        let failure = CommandFailure::failed(message);
        Self { node_id, failure }
    }

    /// One for each broker that has failed.
    pub(crate) fn all(what: &str, failed: &[(i32, impl Display)]) -> Vec<Self> {
        let failed = failed.iter();
        failed
            .map(|(node_id, reason)| Self::new(what, *node_id, reason))
            .collect()
    }

    /// One for each broker that has not answered a query.
    pub(crate) fn unheard(what: &str, unheard: &[UnheardBroker]) -> Vec<Self> {
        let unheard = unheard.iter();
        unheard
            .map(|broker| Self::new(what, broker.node, &broker.why))
            .collect()
    }

    /// The element that stands for the missing items in a JSON list.
    pub(crate) fn to_json(&self) -> Value {
        json!({ "broker": self.node_id, "error": self.failure.to_json() })
    }
}

impl From<MissingBrokerData> for CommandFailure {
    fn from(missing: MissingBrokerData) -> Self {
        missing.failure
    }
}

/// Prints a list whose items can have the field `error`. Its JSON also has an element for each broker whose items are missing.
pub(crate) fn print(
    mut report: CommandReport,
    missing: &[MissingBrokerData],
    context: &CommandContext,
) -> Result {
    if let Value::Array(items) = &mut report.json {
        items.extend(missing.iter().map(MissingBrokerData::to_json));
    }
    context.output.print(&report)
}

/// Reports what is missing, after the rest has been printed. Fails if anything is.
pub(crate) fn finish(missing: impl IntoIterator<Item = impl Into<CommandFailure>>) -> Result {
    let failures: Vec<CommandFailure> = missing.into_iter().map(Into::into).collect();
    // One outage gives many items the same hints.
    let mut told_hints = Vec::new();
    for failure in &failures {
        note(&format!("error: {failure}"));
        for hint in &failure.hints {
            if !told_hints.contains(&hint) {
                note(&format!("  hint: {hint}"));
                told_hints.push(hint);
            }
        }
    }
    if failures.is_empty() {
        return Ok(());
    }
    let is_denied = |failure: &CommandFailure| failure.exit == ExitReason::Denied;
    Err(CommandFailure::reported(
        if failures.iter().all(is_denied) {
            ExitReason::Denied
        } else {
            ExitReason::Failed
        },
    ))
}
