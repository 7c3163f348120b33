//! "Did you mean": finds the known names that are most like an unknown one.

use config::{ConfigKey, ConfigKeyScope};

use crate::failure::CommandFailure;

const SUGGESTIONS_MAX: usize = 3;
const LIKENESS_MIN: f64 = 0.72;

/// Up to three names like the given one, the most similar first.
pub(crate) fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let typed_lower = typed.to_lowercase();
    let mut scored: Vec<(f64, &str)> = known
        .into_iter()
        .filter(|name| *name != typed)
        .map(|name| {
            (
                strsim::jaro_winkler(&typed_lower, &name.to_lowercase()),
                name,
            )
        })
        .filter(|(likeness, _)| *likeness >= LIKENESS_MIN)
        .collect();
    scored.sort_by(|a, b| b.0.total_cmp(&a.0).then_with(|| a.1.cmp(b.1)));
    scored.dedup_by_key(|(_, name)| *name);
    // If one name is very similar, names that are much less so are left out.
    let best = scored.first().map_or(0.0, |(likeness, _)| *likeness);
    let near = scored
        .into_iter()
        .take_while(|(likeness, _)| *likeness >= best - 0.08);
    near.map(|(_, name)| name).take(SUGGESTIONS_MAX).collect()
}

/// A hint with similar names, if there are any: `did you mean cities?`.
pub(crate) fn did_you_mean<'a>(
    typed: &str,
    known: impl IntoIterator<Item = &'a str>,
) -> Option<String> {
    let names = nearest(typed, known);
    (!names.is_empty()).then(|| format!("did you mean {}?", names.join(" or ")))
}

/// A hint with the configs of `scope` that an unknown key may mean. `None` if the key is known.
pub(crate) fn config_key_hint(scope: ConfigKeyScope, key: &str) -> Option<String> {
    if config::key(scope, key).is_some() {
        return None;
    }
    let Some(meant) = config::nearest(scope, key) else {
        return did_you_mean(key, config::keys(scope).iter().map(ConfigKey::name));
    };
    // The value must not be carried over unchanged.
    let unit = match key.rsplit('.').next() {
        Some("hours" | "minutes") if meant.ends_with(".ms") => ", in milliseconds",
        _ => "",
    };
    Some(format!("did you mean {meant}{unit}?"))
}

/// Adds a hint for each unknown key.
pub(crate) fn with_key_hints<'k>(
    mut failure: CommandFailure,
    scope: ConfigKeyScope,
    keys: impl Iterator<Item = &'k str>,
) -> CommandFailure {
    let hints = keys.filter_map(|key| config_key_hint(scope, key));
    // Raudal's error message already names the nearest key.
    let hints = hints.filter(|hint| !failure.message.contains(hint.as_str()));
    failure.hints.extend(hints);
    failure
}

/// The remark for a filter that has left a list empty, which is not an error. `what` is a sentence such as `no topic
/// matches`.
pub(crate) fn no_match<'a>(
    what: &str,
    typed: &str,
    known: impl IntoIterator<Item = &'a str>,
) -> String {
    let hint = did_you_mean(typed, known).map(|hint| format!("\n  hint: {hint}"));
    format!("warning: {what} {typed}{}", hint.unwrap_or_default())
}

/// The known name that differs from this one by a single typing mistake or by upper and lower case. It is stricter
/// than [`nearest`], so that users' own names are not taken for mistakes.
pub(crate) fn mistyped<'a>(typed: &str, known: &[&'a str]) -> Option<&'a str> {
    let lower = typed.to_lowercase();
    let is_near = |name: &&&str| strsim::osa_distance(&lower, &name.to_lowercase()) <= 1;
    match known.contains(&typed) {
        true => None,
        false => known.iter().find(is_near).copied(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_of_the_finger_finds_its_word() {
        let keys = [
            "retention.ms",
            "retention.bytes",
            "segment.bytes",
            "cleanup.policy",
        ];
        assert_eq!(nearest("retension.ms", keys)[0], "retention.ms");
        assert_eq!(
            did_you_mean("Cities", ["cities", "orders"]).as_deref(),
            Some("did you mean cities?")
        );
    }

    #[test]
    fn a_key_of_another_scope_leads_to_its_synonym() {
        for scope in [ConfigKeyScope::Topic, ConfigKeyScope::Group] {
            for key in config::keys(scope) {
                let (name, synonyms) = (key.name(), key.synonym_names());
                for synonym in synonyms.iter().filter(|synonym| **synonym != name) {
                    let hint = config_key_hint(scope, synonym).expect(synonym);
                    assert!(hint.contains(&format!(" {name}")), "{synonym}: {hint}");
                    // Brokers put this name into their error.
                    assert_eq!(config::nearest(scope, synonym), Some(name));
                }
            }
        }
        assert_eq!(
            config_key_hint(ConfigKeyScope::Topic, "log.retention.hours").as_deref(),
            Some("did you mean retention.ms, in milliseconds?")
        );
        assert_eq!(
            config_key_hint(ConfigKeyScope::Broker, "max.message.bytes").as_deref(),
            Some("did you mean message.max.bytes?")
        );
    }

    #[test]
    fn one_slip_is_a_mistake_and_another_word_is_none() {
        let known = ["key", "value"];
        for (typed, meant) in [
            ("key", None),
            ("Key", Some("key")),
            ("VALUE", Some("value")),
            ("vlaue", Some("value")),
            ("values", Some("value")),
            ("source", None),
            ("id", None),
        ] {
            assert_eq!(mistyped(typed, &known), meant, "{typed}");
        }
    }

    #[test]
    fn a_name_that_is_listed_twice_is_suggested_once() {
        assert_eq!(nearest("citys", ["cities", "orders", "cities"]), ["cities"]);
    }

    #[test]
    fn nothing_near_is_suggested_for_nonsense() {
        assert_eq!(did_you_mean("zzzz", ["cities", "orders"]), None);
    }
}
