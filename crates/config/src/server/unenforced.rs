//! Rejects the keys that restrict access in Kafka, and that Raudal cannot enforce.

use security::jaas::JaasEntry;

use super::misspelled;
use crate::docs::has_effect;
use crate::key::{ConfigKey, ConfigKeyScope};
use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::{listener_prefix, sasl, security_keys, table, tls};

/// An unknown key with one of these prefixes is a misspelled restriction, or one of a later version.
const OWN_PREFIXES: [&str; 2] = ["raudal.sasl.", "raudal.ssl."];

/// Prefixes of the JAAS options with which Kafka's unsecured validator and Strimzi's validator check tokens.
const TOKEN_CHECKS: [&str; 7] = [
    "oauth.check.",
    "oauth.custom.claim.check",
    "oauth.introspection.",
    "oauth.ssl.truststore.",
    "oauth.username.",
    "oauth.valid.",
    "unsecuredValidatorRequiredScope",
];

pub(super) fn check(properties: &Properties) -> Vec<StartupProblem> {
    let set = properties
        .iter()
        .filter(|(_, text)| !text.trim().is_empty());
    set.filter_map(|(name, text)| {
        let problem = match broker_key(name) {
            Some("sasl.jaas.config") => check_jaas(name, text, properties),
            Some(key) if has_own_prefix(key) => check_listener(name, text, properties),
            Some(key) => check_class(name, key, text, properties),
            None => check_unknown(name, properties),
        };
        problem.or_else(|| misspelled::check(name, text, properties))
    })
    .collect()
}

/// Kafka applies an unprefixed `ssl.client.auth` only to `SSL` listeners. Released versions of Raudal also apply it to
/// `SASL_SSL`, and clusters may rely on that.
pub(super) fn inherited_client_auth(properties: &Properties) -> Vec<StartupWarning> {
    const KEY: &str = "ssl.client.auth";
    let mut warnings = Vec::new();
    for listener in listener_prefix::speaking(properties, |protocol| protocol == "SASL_SSL") {
        if properties.get(KEY).map(str::trim) == Some("required")
            && listener_prefix::own_text(properties, &listener, KEY).is_none()
        {
            let message = format!(
                "unlike in Kafka, it also applies to SASL_SSL listeners; set {} to none for \
                 Kafka's behaviour, or to required to confirm it",
                listener_prefix::join(&listener, KEY)
            );
            warnings.push(StartupWarning::new(KEY, message));
        }
    }
    warnings
}

/// The key without its prefixes. These may have any number of dots, because variables turn `SASL_SSL` into `sasl.ssl`.
fn broker_key(name: &str) -> Option<&'static str> {
    let known = |key: &str| table::key(ConfigKeyScope::Broker, key).map(ConfigKey::name);
    known(security_keys::unprefixed(name)).or_else(|| {
        let (_, key) = listener_prefix::split(name)?;
        key.match_indices('.')
            .find_map(|(dot, _)| known(key.get(dot + 1..)?))
    })
}

fn check_class(
    name: &str,
    key: &str,
    text: &str,
    properties: &Properties,
) -> Option<StartupProblem> {
    // OAUTHBEARER reads the handler's key, but the other mechanisms do not.
    let acts =
        has_effect(ConfigKeyScope::Broker, key) && key != "sasl.server.callback.handler.class";
    if acts || security_keys::may_be_ignored(key, text) {
        return None;
    }
    let is_secured = || tls::is_used(properties) || sasl::is_used(properties);
    let remedy = security_keys::replacement(key).or_else(|| {
        (security_keys::is_about_security(key) && is_secured())
            .then_some("remove it to use the built-in behaviour")
    })?;
    let reason = "this class or provider can restrict access, and Java classes and providers cannot be loaded";
    Some(StartupProblem::new(name, Some(text), reason, remedy))
}

fn check_jaas(name: &str, text: &str, properties: &Properties) -> Option<StartupProblem> {
    let listeners = listener_prefix::speaking(properties, |protocol| protocol.starts_with("SASL"));
    let is_used = match listener_prefix::split(name) {
        Some((listener, _)) => listeners.contains(&listener.to_lowercase()),
        None => !listeners.is_empty(),
    };
    let jaas = JaasEntry::parse(text).ok().filter(|_| is_used)?;
    let problem =
        |reason: String, remedy: &str| StartupProblem::new(name, Some("[hidden]"), reason, remedy);
    if let Err(reason) = security_keys::check_login_module(&jaas) {
        return Some(problem(
            reason,
            "use Kafka's login module for the mechanism",
        ));
    }
    let (option, _) = jaas.options_after("").find(|(option, value)| {
        if option.starts_with("ssl.") {
            return !tls::KEYS.contains(option) && !security_keys::may_be_ignored(option, value);
        }
        !["", "false"].contains(value)
            && TOKEN_CHECKS.iter().any(|prefix| option.starts_with(prefix))
    })?;
    Some(problem(
        format!("the option {option} can restrict access, and is not supported"),
        "remove it, and restrict tokens with sasl.oauthbearer.expected.* and ACLs",
    ))
}

fn has_own_prefix(key: &str) -> bool {
    OWN_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

fn check_listener(name: &str, text: &str, properties: &Properties) -> Option<StartupProblem> {
    let listener = listener_prefix::split(name)?.0.to_lowercase();
    let is_known = listener_prefix::is_declared(properties, &listener);
    let reason = format!("no listener is named {listener}, so this restriction would be ignored");
    (!is_known)
        .then(|| StartupProblem::new(name, Some(text), reason, "correct the listener's name"))
}

fn check_unknown(name: &str, properties: &Properties) -> Option<StartupProblem> {
    let key = security_keys::unprefixed(name);
    let is_crl = key.starts_with("ssl.crl") || (key.starts_with("raudal.") && key.contains(".crl"));
    let remedy = if is_crl && tls::is_used(properties) {
        "replace it with raudal.ssl.crl.location".to_owned()
    } else if let Some(own) =
        broker_key(&format!("raudal.{key}")).filter(|own| has_own_prefix(own) && !is_crl)
    {
        format!("replace it with {own}")
    } else if has_own_prefix(key) {
        crate::nearest(ConfigKeyScope::Broker, key).map_or_else(
            || "correct it, or remove it".to_owned(),
            |near| format!("did you mean {near}?"),
        )
    } else {
        return None;
    };
    let reason = "the key is unknown, and a setting that restricts access is never ignored";
    Some(StartupProblem::new(name, Some("[hidden]"), reason, remedy))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SASL: &str = "listeners=SASL_SSL://:1\nlistener.name.";

    fn errors(file: &str) -> String {
        check(&Properties::parse(file).unwrap())
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    #[test]
    fn plug_ins_that_restrict_plaintext_clients_are_rejected_with_their_replacement() {
        for (key, replacement) in [
            ("create.topic.policy.class.name", "raudal.topic.policy."),
            ("alter.config.policy.class.name", "raudal.topic.policy."),
            ("client.quota.callback.class", "kcli quota"),
            ("principal.builder.class", "ssl.principal.mapping.rules"),
            ("raudal.ssl.crl.locaton", "unknown"),
        ] {
            assert!(
                errors(&format!("{key}=com.example.Own")).contains(replacement),
                "{key}"
            );
            assert_eq!(errors(&format!("{key}= ")), "");
        }
    }

    #[test]
    fn a_restriction_is_rejected_under_any_prefix_and_class_name() {
        for line in [
            "sasl_ssl.plain.sasl.server.callback.handler.class=org.apache.kafka.common.security.plain.Hashed",
            "SASL_SSL.PLAIN.sasl.server.callback.handler.class=a.B",
            "sasl.ssl.scram.sha.256.sasl.server.callback.handler.class=a.B",
            "sasl_ssl.plain.sasl.jaas.config=com.example.PlainLoginModule required user_a=s3cret;",
            "sasl_ssl.scram-sha-256.sasl.jaas.config=com.example.ScramLoginModule required;",
            "sasl_ssl.plain.sasl.jaas.config=s3cret",
            "sasl_ssl.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required oauth.custom.claim.check=s3cret;",
            "sasl_ssl.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required ssl.engine.factory.class=a.B;",
            "sasl_ssl.ssl.crl.location=/crl",
            "sasl_ssl.raudal.crl.location=/crl",
            "sasl_ssl.raudal.tls.crl.location=/crl",
            "sasl_sl.raudal.ssl.crl.location=/crl",
            "sasl_ssl.sasl.oauthbearer.groups.claim.name=groups",
            "sasl_sl.raudal.sasl.oauthbearer.groups.claim.name=groups",
        ] {
            let error = errors(&format!("{SASL}{line}"));
            assert!(
                error.starts_with("listener.name.") && !error.contains("s3cret"),
                "{line}: {error}"
            );
        }
    }

    #[test]
    fn kafkas_defaults_and_unused_lines_are_accepted() {
        for key in table::keys(ConfigKeyScope::Broker) {
            let default = key.default_text().unwrap_or_default();
            assert_eq!(
                errors(&format!("{SASL}sasl_ssl.{}={default}", key.name())),
                ""
            );
        }
        for line in [
            "other.plain.sasl.jaas.config=com.example.PlainLoginModule required;",
            "sasl_ssl.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required;",
            "SASL_SSL.raudal.ssl.crl.location=/crl",
            "other.raudal.ssl.crl.location=/crl\nlistener.security.protocol.map=OTHER:SSL",
        ] {
            assert_eq!(errors(&format!("{SASL}{line}")), "");
        }
    }

    #[test]
    fn a_sasl_listener_that_inherits_client_auth_gets_a_warning() {
        let count = |listener| {
            let file =
                format!("ssl.client.auth=required\n{SASL}{listener}.ssl.client.auth=required");
            inherited_client_auth(&Properties::parse(&file).unwrap()).len()
        };
        assert_eq!([count("other"), count("sasl_ssl")], [1, 0]);
    }
}
