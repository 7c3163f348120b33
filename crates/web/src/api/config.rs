//! The configs of brokers and topics, and changes to them.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use client::Admin;
use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource};
use config::{ConfigKeyScope, UpdateMode};
use inspect::config_values::is_applied;
use inspect::quantity;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};
use utoipa::ToSchema;

use super::config_preview::ConfigPreviewView;
use crate::changes::carry_out;
use crate::json_body::{BODY_BYTES_MAX, CONFIG_COUNT_MAX, at_most, entries_at_most, read_json};
use crate::{ApiError, RequestUser, Result};

/// How long a route waits until the user's connection shows a change.
pub(super) const SHOWN_WITHIN: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A config with its value and source.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Config {
    /// The name of the config.
    pub name: String,
    /// Null if the config is not set or is sensitive.
    #[schema(required)]
    pub value: Option<String>,
    /// The value with a unit, such as `7d` or `1GiB`. Null unless the value is a duration or a size that has such an
    /// exact form.
    #[schema(required)]
    pub readable_value: Option<String>,
    /// Kafka's name for the source of the value, such as `DEFAULT_CONFIG`.
    pub source: &'static str,
    /// Whether the config has its default value because it is not set at any level.
    pub is_default: bool,
    /// Whether the config cannot be changed dynamically.
    pub is_read_only: bool,
    /// Whether the value is sensitive and therefore hidden.
    pub is_sensitive: bool,
    /// Whether this is one of Kafka's configs that are accepted but have no effect in Raudal.
    pub is_ignored: bool,
    /// The description of the config.
    #[schema(required)]
    pub documentation: Option<String>,
}

impl Config {
    pub(super) fn new(scope: ConfigKeyScope, entry: ConfigEntry) -> Self {
        let (name, value) = (entry.name.as_str(), entry.value.as_deref());
        Self {
            readable_value: value.and_then(|value| quantity::exact(name, value)),
            is_ignored: config::key(scope, name).is_some() && !config::has_effect(scope, name),
            name: entry.name,
            value: entry.value,
            source: entry.source.name(),
            is_default: entry.source == ConfigSource::Default,
            is_read_only: entry.is_read_only,
            is_sensitive: entry.is_sensitive,
            documentation: entry.documentation,
        }
    }
}

/// Adds the dynamic configs that `DescribeConfigs` omits until they are set, such as `confluent.*`, so that users can
/// find and set them. The result is sorted by name.
pub(super) fn with_hidden_keys(
    scope: ConfigKeyScope,
    mut entries: Vec<ConfigEntry>,
) -> Vec<ConfigEntry> {
    for key in config::keys(scope).iter().filter(|key| key.is_hidden()) {
        let name = key.name();
        let is_dynamic = scope != ConfigKeyScope::Broker || key.mode() != UpdateMode::ReadOnly;
        let is_useful = config::has_effect(scope, name) && !name.starts_with("internal.");
        if is_dynamic && is_useful && entries.iter().all(|entry| entry.name != name) {
            entries.push(ConfigEntry {
                name: name.to_owned(),
                value: key.default_text().map(str::to_owned),
                source: ConfigSource::Default,
                is_read_only: false,
                is_sensitive: key.is_sensitive(),
                synonyms: Vec::new(),
                documentation: config::documentation(scope, name).map(str::to_owned),
            });
        }
    }
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    entries
}

/// Changes to configs, which are applied atomically.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(as = ConfigChanges)]
pub(super) struct AlterConfigsBody {
    /// Durations and sizes may have units, such as `7d` and `1GiB`.
    #[serde(
        default,
        deserialize_with = "entries_at_most::<_, _, _, CONFIG_COUNT_MAX>"
    )]
    set: BTreeMap<String, String>,
    /// The configs to reset to their defaults.
    #[serde(default, deserialize_with = "at_most::<_, _, CONFIG_COUNT_MAX>")]
    unset: Vec<String>,
    /// Validates the request without applying it.
    #[serde(default)]
    dry_run: bool,
    /// Like `dryRun`, but responds with the effects of the changes.
    #[serde(default)]
    preview: bool,
}

/// Converts values such as `7d` and `1GiB` to the numbers that Kafka expects.
pub(super) fn without_units(
    mut configs: BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>> {
    for (key, value) in &mut configs {
        *value = quantity::config_value(key, value).map_err(ApiError::bad_input)?;
    }
    Ok(configs)
}

/// Applies the [`AlterConfigsBody`] of a request. The caller has checked the user's permission.
pub(super) async fn alter_configs(
    user: &RequestUser,
    resource: &Resource,
    request: Request,
) -> Result<Response> {
    let (body, _reservation) = read_json::<AlterConfigsBody>(user, request, BODY_BYTES_MAX).await?;
    let set = without_units(body.set)?.into_iter();
    let set = set.map(|(key, value)| (key, AlterOp::Set(value)));
    let unset = body.unset.into_iter().map(|key| (key, AlterOp::Delete));
    let changes: Vec<_> = set.chain(unset).collect();
    let (changes, is_dry) = (&changes, body.dry_run || body.preview);
    let alter = |admin: Admin| async move { admin.alter_configs(resource, changes, is_dry).await };
    carry_out(user, alter).await?;
    if body.preview {
        let preview = ConfigPreviewView::of(user.admin(), resource, changes).await;
        return Ok(Json(preview).into_response());
    }
    // The page reloads at once, perhaps through a broker that has not replayed the change yet.
    let shown = async {
        while !is_dry
            && let Ok(entries) = user.admin().describe_configs(resource, false).await
            && !changes
                .iter()
                .all(|(key, op)| is_applied(&entries, key, op, resource))
        {
            sleep(POLL_INTERVAL).await;
        }
    };
    let _is_shown = timeout(SHOWN_WITHIN, shown).await;
    Ok(StatusCode::NO_CONTENT.into_response())
}
