//! `kcli cluster upgrade`: raises the cluster's feature levels after all nodes run a new version.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Admin, BrokerVersions, Error};
use futures_util::future::join_all;
use inspect::RAUDAL_VERSION;
use protocol::Str;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};
use types::ErrorCode;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster upgrade --dry-run      list the nodes that must be upgraded first, if any
  kcli cluster upgrade                finalize the upgrade, after confirmation

Run this last, when every node runs the new version. A downgrade is not possible afterwards.";

/// The features that belong to the version of the servers. Other features are the operator's choice and stay.
const LEVELS: [&str; 2] = ["metadata.version", RAUDAL_VERSION];
/// The level of `raudal.version` that brings transactions. The step to it also enables their protocol v2.
const TRANSACTIONS_SINCE: i16 = 7;
/// The level of `raudal.version` from which topics are durable by default.
const DURABLE_SINCE: i16 = 15;
const DURABILITY_NOTE: &str = "from raudal.version 15 on, records are synced to disk before they are acknowledged, which adds about one disk \
    write to their latency, and each log directory gets a journal of up to 128 MiB. To keep the former behaviour, set flush.messages above 1 on \
    a topic, or log.flush.interval.messages on the brokers; internal topics follow only their own flush.messages";
const DEFAULTS_NOTE: &str = "two more defaults of raudal.version 15 can need more disk. Without default.replication.factor, a new topic gets one \
    replica for each broker, up to 3. Without a retention time, a record is kept for seven days after its write, even if its timestamp is older. \
    To keep the former behaviour, set default.replication.factor=1 and log.retention.hours=168";
/// Kafka's upgrade type that never lowers a level.
const UPGRADE: i8 = 1;
/// How long one broker may take to say what it supports.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// How long a broker may take to show the new levels.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A feature whose level can be raised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FeatureUpgradeStep {
    pub(super) feature: &'static str,
    pub(super) from: i16,
    pub(super) to: i16,
}

impl FeatureUpgradeStep {
    /// Whether it is the step of `raudal.version` to this level.
    fn reaches(&self, level: i16) -> bool {
        self.feature == RAUDAL_VERSION && (self.from + 1..=self.to).contains(&level)
    }

    fn item(&self, result: &'static str) -> ItemResult {
        ItemResult::done(self.feature, result)
            .with("LEVEL", json!(format!("{} -> {}", self.from, self.to)))
    }
}

/// Finds the features to raise, asks, and raises them.
pub(super) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let steps = steps(&admin).await?;
    if steps.is_empty() {
        context.remark("the cluster is at the highest feature levels that its brokers support");
        return items::finish(context, "FEATURE", &[]);
    }
    order(&admin, &steps, true).await.map_err(explain)?;
    let all = |result| {
        steps
            .iter()
            .map(|step| step.item(result))
            .collect::<Vec<_>>()
    };
    if steps.iter().any(|step| step.reaches(DURABLE_SINCE)) {
        context.remark(&format!("note: {DURABILITY_NOTE}"));
        context.remark(&format!("note: {DEFAULTS_NOTE}"));
    }
    if context.is_dry_run {
        return items::finish(context, "FEATURE", &all("would be upgraded"));
    }
    let levels = steps.iter().map(|it| format!("{} {}", it.feature, it.to));
    let levels = levels.collect::<Vec<_>>().join(" and ");
    context
        .confirm(&format!(
            "upgrade the cluster to {levels}, which cannot be undone"
        ))
        .await?;
    order(&admin, &steps, false).await.map_err(explain)?;
    wait_until_shown(&admin, &steps).await;
    items::finish(context, "FEATURE", &all("upgraded"))
}

/// The features whose supported level is higher than the one in force. A broker that is not upgraded yet does not
/// hide them: the controller refuses and names it.
pub(super) async fn steps(admin: &Admin) -> Result<Vec<FeatureUpgradeStep>> {
    let cluster = admin.describe_cluster().await?;
    let up = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
    let ids: Vec<i32> = up.map(|it| it.broker.id).collect();
    let asked = ids.iter().map(|id| supported_by(admin, *id));
    let (answers, failures): (Vec<_>, Vec<_>) =
        join_all(asked).await.into_iter().partition(Result::is_ok);
    let answers: Vec<_> = answers.into_iter().flatten().collect();
    let newest = answers.iter().max_by_key(|it| it.finalized_features_epoch);
    let in_force = newest
        .map(|it| it.finalized_features.clone())
        .unwrap_or_default();
    let supported = answers.iter().flat_map(|it| &it.supported_features);
    let mut highest: BTreeMap<&str, i16> = BTreeMap::new();
    for (name, (_, max)) in supported {
        let highest = highest.entry(name).or_default();
        *highest = (*highest).max(*max);
    }
    let steps = steps_to(&in_force, &highest);
    match failures.into_iter().find_map(Result::err) {
        // The broker that did not answer may support more than the others.
        Some(failure) if steps.is_empty() => Err(failure),
        _ => Ok(steps),
    }
}

async fn supported_by(admin: &Admin, id: i32) -> Result<BrokerVersions> {
    let answer = timeout(ANSWER_WITHIN, admin.api_versions(Some(id))).await;
    let place = format!("API versions of broker {id}");
    let failure = match answer {
        Ok(Ok(versions)) => return Ok(versions),
        Ok(Err(error)) => CommandFailure::from(error),
        Err(_elapsed) => {
            CommandFailure::failed(format!("no response within {} s", ANSWER_WITHIN.as_secs()))
        }
    };
    Err(failure.at(&place))
}

fn steps_to(
    in_force: &BTreeMap<String, i16>,
    highest: &BTreeMap<&str, i16>,
) -> Vec<FeatureUpgradeStep> {
    let steps = LEVELS.into_iter().filter_map(|feature| {
        let (from, to) = (*in_force.get(feature)?, *highest.get(feature)?);
        (to > from).then_some(FeatureUpgradeStep { feature, from, to })
    });
    let mut steps: Vec<_> = steps.collect();
    if steps.iter().any(|step| step.reaches(TRANSACTIONS_SINCE)) {
        steps.push(FeatureUpgradeStep {
            feature: "transaction.version",
            from: 0,
            to: 2,
        });
    }
    steps
}

/// Asks the controller to check that all nodes are ready, and to raise the levels unless only a check was asked for.
///
/// # Errors
/// The controller's refusal names the nodes that are not ready.
pub(super) async fn order(
    admin: &Admin,
    steps: &[FeatureUpgradeStep],
    only_look: bool,
) -> Result<(), Error> {
    let updates = steps.iter().map(|step| FeatureUpdateKey {
        feature: Str::from(step.feature),
        max_version_level: step.to,
        upgrade_type: UPGRADE,
        ..FeatureUpdateKey::default()
    });
    let request = UpdateFeaturesRequest {
        timeout_ms: 30_000,
        feature_updates: updates.collect(),
        validate_only: only_look,
    };
    let response = admin.raw(None, &request).await?;
    let message = response.error_message.as_deref();
    Error::check(response.error_code, message, || {
        "upgrade the cluster".to_owned()
    })
}

/// Whether the controller refused because of nodes that run a former version or are unhealthy.
pub(super) fn is_too_early(error: &Error) -> bool {
    error.code() == Some(ErrorCode::InvalidUpdateVersion)
}

fn explain(error: Error) -> CommandFailure {
    let hint = is_too_early(&error).then(|| {
        "every node must be upgraded, running and healthy: `kcli cluster health --wait 5m`; \
         remove a node that is permanently gone with `kcli broker decommission` or `kcli quorum \
         remove-voter`"
            .to_owned()
    });
    CommandFailure::from(error).hint_if(hint)
}

/// Waits until a broker shows the new levels, so that the next command sees them. A timeout is no failure: the levels
/// are already raised.
async fn wait_until_shown(admin: &Admin, steps: &[FeatureUpgradeStep]) {
    let until = Instant::now() + SHOWN_WITHIN;
    // `Admin::api_versions` returns the answer from when the connection was made, which has the former levels.
    let request = protocol::messages::api_versions::ApiVersionsRequest {
        client_software_name: Str::from_static("kcli"),
        client_software_version: Str::from_static(env!("CARGO_PKG_VERSION")),
        ..Default::default()
    };
    while Instant::now() < until {
        if let Ok(versions) = admin.raw(None, &request).await {
            let level = |name| {
                let mut all = versions.finalized_features.iter();
                all.find(|it| &*it.name == name)
                    .map(|it| it.max_version_level)
            };
            if steps
                .iter()
                .all(|step| level(step.feature) >= Some(step.to))
            {
                return;
            }
        }
        sleep(LOOK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_levels_of_the_software_are_raised_and_only_where_there_is_more() {
        let in_force = [
            ("metadata.version", 30),
            ("raudal.version", 1),
            ("group.version", 0),
        ];
        let in_force = in_force
            .map(|(name, level)| (name.to_owned(), level))
            .into();
        let highest = [
            ("metadata.version", 30),
            ("raudal.version", 2),
            ("group.version", 1),
        ];
        let step = FeatureUpgradeStep {
            feature: RAUDAL_VERSION,
            from: 1,
            to: 2,
        };
        assert_eq!(steps_to(&in_force, &highest.into()), [step]);
        assert_eq!(steps_to(&BTreeMap::new(), &highest.into()), []);
    }

    #[test]
    fn the_protocol_of_transactions_is_raised_only_in_the_step_that_brings_them() {
        let raised = |from, to| {
            let in_force = [(RAUDAL_VERSION.to_owned(), from)].into();
            let steps = steps_to(&in_force, &[(RAUDAL_VERSION, to)].into());
            let step = steps.iter().find(|it| it.feature == "transaction.version");
            step.map(|it| (it.from, it.to))
        };
        assert_eq!([raised(6, 7), raised(2, 9)], [Some((0, 2)); 2]);
        assert_eq!([raised(5, 6), raised(7, 7), raised(7, 8)], [None; 3]);
    }
}
