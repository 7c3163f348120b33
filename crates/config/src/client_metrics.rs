//! A subscription to the metrics of clients (KIP-714): which clients push which metrics, and how often.

use std::sync::Arc;
use std::time::Duration;

use patterns::{CompiledPattern, PatternBudget, PatternSyntax};

use crate::config_error::ConfigError;
use crate::key::ConfigKeyScope;
use crate::layers::ValueLookup;
use crate::table;
use crate::value::{ConfigValue, items};

const MATCH: &str = "match";

/// Subscriptions of a cluster, and of one request. The controller compiles a request's patterns between two heartbeats,
/// and every broker compiles all of them before it shows a change.
pub const SUBSCRIPTIONS_MAX: usize = 64;
/// For compiling the patterns of one new subscription: enough for about 1,500 characters.
const COMPILE_STEPS: usize = 24_000;
/// For matching one client against one subscription.
const MATCH_STEPS: usize = 20_000;
/// Patterns of one subscription. There are six selectors.
const PATTERNS_MAX: usize = 16;

/// The client attribute that a `match` pattern is compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientMatchSelector {
    /// The id that a broker gave to the client.
    InstanceId,
    /// `client.id`.
    ClientId,
    /// The client library.
    SoftwareName,
    /// The version of the client library.
    SoftwareVersion,
    /// The client's IP address.
    SourceAddress,
    /// The client's port.
    SourcePort,
}

impl ClientMatchSelector {
    fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "client_instance_id" => Self::InstanceId,
            "client_id" => Self::ClientId,
            "client_software_name" => Self::SoftwareName,
            "client_software_version" => Self::SoftwareVersion,
            "client_source_address" => Self::SourceAddress,
            "client_source_port" => Self::SourcePort,
            _ => return None,
        })
    }
}

/// The configs of one resource of type `CLIENT_METRICS`.
#[derive(Clone, Debug)]
pub struct MetricsSubscription {
    /// `metrics`: prefixes of metric names, or `*`.
    pub metrics: Arc<[String]>,
    /// `interval.ms`.
    pub interval: Duration,
    patterns: Arc<[(ClientMatchSelector, CompiledPattern)]>,
}

impl MetricsSubscription {
    /// Reads the configs of a subscription.
    ///
    /// # Errors
    /// A value is invalid. Earlier versions recorded `match` without a check.
    pub fn read(configs: ValueLookup<'_>) -> Result<Self, ConfigError> {
        let name = "interval.ms";
        let default =
            table::key(ConfigKeyScope::ClientMetrics, name).and_then(|key| key.default_text());
        let text = configs(name).or(default).unwrap_or_default();
        let interval_ms = match crate::validate(ConfigKeyScope::ClientMetrics, name, text)? {
            ConfigValue::Whole(ms) => ms.unsigned_abs(),
            _ => 0,
        };
        let metrics = items(configs("metrics").unwrap_or_default());
        // Earlier versions accepted larger patterns than `check_match` does.
        let budget = PatternBudget::for_request();
        Ok(Self {
            metrics: metrics.map(str::to_owned).collect(),
            interval: Duration::from_millis(interval_ms),
            patterns: compile_all(configs(MATCH).unwrap_or_default(), budget)?.into(),
        })
    }

    /// Whether it is meant for the client that has these values. A value that is too costly to match does not match.
    pub fn matches(&self, value: impl Fn(ClientMatchSelector) -> String) -> bool {
        let (mut patterns, mut budget) = (self.patterns.iter(), PatternBudget::new(MATCH_STEPS));
        patterns
            .all(|(selector, pattern)| pattern.is_match(&value(*selector), &mut budget) == Ok(true))
    }
}

/// Checks the patterns, if they are among the changed configs.
///
/// # Errors
/// A selector is unknown, or a pattern is not a regular expression or is too large.
pub fn check_match<'a>(
    changes: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Result<(), ConfigError> {
    let mut changed = changes.into_iter().filter(|(name, _)| *name == MATCH);
    changed.try_for_each(|(_, text)| compile_all(text, PatternBudget::new(COMPILE_STEPS)).map(drop))
}

fn compile_all(
    text: &str,
    mut budget: PatternBudget,
) -> Result<Vec<(ClientMatchSelector, CompiledPattern)>, ConfigError> {
    if items(text).count() > PATTERNS_MAX {
        let reason =
            format!("A subscription can have at most {PATTERNS_MAX} client matching patterns");
        return Err(ConfigError::Conflict(reason));
    }
    let illegal = |item| ConfigError::Conflict(format!("Illegal client matching pattern: {item}"));
    let read = items(text).map(|item| compile(item, &mut budget).ok_or_else(|| illegal(item)));
    read.collect()
}

fn compile(
    item: &str,
    budget: &mut PatternBudget,
) -> Option<(ClientMatchSelector, CompiledPattern)> {
    let (name, pattern) = item.split_once('=').filter(|(_, it)| !it.is_empty())?;
    let selector = ClientMatchSelector::from_name(name.trim())?;
    let compiled = CompiledPattern::compile(pattern.trim(), PatternSyntax::Java, budget);
    Some((selector, compiled.ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pattern_has_to_match_a_whole_value() {
        let text = "client_id=shop-.*|till, client_software_name = librdkafka";
        let subscription = MetricsSubscription::read(&|key| (key == MATCH).then_some(text));
        let subscription = subscription.expect("valid");
        assert_eq!(subscription.interval, Duration::from_mins(5));
        let matches = |client_id: &str, software: &str| {
            subscription.matches(|selector| match selector {
                ClientMatchSelector::ClientId => client_id.to_owned(),
                _ => software.to_owned(),
            })
        };
        assert!(matches("shop-1", "librdkafka") && matches("till", "librdkafka"));
        assert!(!matches("still", "librdkafka") && !matches("shop-1", "sarama"));
    }

    #[test]
    fn patterns_have_the_syntax_of_java() {
        let text = r"client_id=\p{L}+\Q.\E[a-z&&[^b]]";
        assert_eq!(check_match([(MATCH, text)]), Ok(()));
        let subscription =
            MetricsSubscription::read(&|key| (key == MATCH).then_some(text)).expect("valid");
        assert!(subscription.matches(|_| "año.a".to_owned()));
        assert!(!subscription.matches(|_| "año.b".to_owned()));
    }

    #[test]
    fn a_new_subscription_has_room_for_about_1500_characters() {
        let check = |count| check_match([(MATCH, &*format!("client_id={}", "app|".repeat(count)))]);
        assert_eq!(check(375), Ok(()));
        assert!(check(550).is_err());
    }

    #[test]
    fn patterns_that_cannot_be_used_are_refused_in_kafkas_words() {
        for text in [
            "client_id",
            "client_id=",
            "user=a",
            "client_id=(",
            "client_id=a)|(b",
            "client_id=a{5000}b",
            "client_id=(?=a)",
        ] {
            let refused = check_match([(MATCH, text)]).map_err(|it| it.to_string());
            let expected = format!("Illegal client matching pattern: {text}");
            assert_eq!(refused, Err(expected));
        }
        assert!(check_match([(MATCH, &*["client_id=a"; 17].join(","))]).is_err());
        assert_eq!(check_match([(MATCH, ""), ("metrics", "(")]), Ok(()));
    }
}
