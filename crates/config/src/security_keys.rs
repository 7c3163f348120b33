//! The keys about trust, identity and secrets. One of them that has no effect is rejected, unless it is listed here as one
//! that cannot change who is trusted or who a client is.

use security::jaas::JaasEntry;

use crate::key::ConfigKeyScope;
use crate::value::ConfigType;
use crate::{listener_prefix, table, tls};

const PREFIXES: [&str; 11] = [
    "allow.everyone.",
    "authorizer.",
    "config.providers",
    "delegation.token.",
    "principal.",
    "raudal.sasl.",
    "raudal.ssl.",
    "sasl.",
    "security.",
    "ssl.",
    "super.users",
];

/// Keys, or their prefixes, that may have any value on a server.
const INERT_ON_SERVERS: [&str; 8] = [
    // The renewal of tickets, of which a server has none.
    "sasl.kerberos.",
    // For a node that logs in with OAUTHBEARER, which is rejected itself.
    "sasl.oauthbearer.assertion.",
    "sasl.oauthbearer.client.",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.method",
    "sasl.oauthbearer.scope",
    "sasl.oauthbearer.token.endpoint.url",
];

/// The same for a client.
const INERT_ON_CLIENTS: [&str; 20] = [
    // When tickets are renewed.
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.ticket.renew.",
    // Details of an assertion. The keys that make a client send one are rejected.
    "sasl.oauthbearer.assertion.algorithm",
    "sasl.oauthbearer.assertion.claim.aud",
    "sasl.oauthbearer.assertion.claim.exp.seconds",
    "sasl.oauthbearer.assertion.claim.jti.include",
    "sasl.oauthbearer.assertion.claim.nbf.seconds",
    "sasl.oauthbearer.assertion.claim.sub",
    "sasl.oauthbearer.assertion.jwt.template.file",
    "sasl.oauthbearer.assertion.private.key.passphrase",
    "sasl.oauthbearer.assertion.template.file",
    // librdkafka's choice between the token endpoint and a callback of the application.
    "sasl.oauthbearer.method",
    // For a server, in a file that clients share with it.
    "sasl.enabled.mechanisms",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.mechanism.controller.protocol",
    "sasl.mechanism.inter.broker.protocol",
    "sasl.oauthbearer.allow.unverified.",
    "sasl.oauthbearer.expected.",
    "sasl.oauthbearer.scope.claim.name",
    "sasl.server.callback.handler.class",
];

/// The same for both.
const INERT: [&str; 15] = [
    // For a server that checks tokens, in a file that clients share with it.
    "sasl.oauthbearer.clock.skew.seconds",
    "sasl.oauthbearer.jwks.",
    "sasl.oauthbearer.sub.claim.name",
    "ssl.client.auth",
    "ssl.principal.mapping.rules",
    // Timeouts and sizes.
    "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "sasl.server.max.receive.size",
    // A keystore may always change its names at run time.
    "ssl.allow.",
    // How Java picks its key and its random numbers, and the highest version that it offers.
    "ssl.keymanager.algorithm",
    "ssl.protocol",
    "ssl.secure.random.implementation",
    // librdkafka's list of certificate stores on Windows.
    "ssl.ca.certificate.stores",
];

/// Kafka's authorizers, the present one first. Their rules are the same, and they are built in.
pub const AUTHORIZER_CLASSES: &[&str] = &[
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
];

const KAFKA_PACKAGE: &str = "org.apache.kafka.common.security.";

/// Kafka's own classes in [`KAFKA_PACKAGE`]. Plug-ins use that package too, so it proves nothing by itself.
const KAFKA_CLASSES: &[&str] = &[
    "authenticator.AbstractLogin$DefaultLoginCallbackHandler",
    "authenticator.DefaultKafkaPrincipalBuilder",
    "authenticator.DefaultLogin",
    "authenticator.SaslClientCallbackHandler",
    "authenticator.SaslServerCallbackHandler",
    "kerberos.KerberosClientCallbackHandler",
    "kerberos.KerberosLogin",
    "oauthbearer.BrokerJwtValidator",
    "oauthbearer.ClientCredentialsJwtRetriever",
    "oauthbearer.ClientJwtValidator",
    "oauthbearer.DefaultJwtRetriever",
    "oauthbearer.DefaultJwtValidator",
    "oauthbearer.FileJwtRetriever",
    "oauthbearer.OAuthBearerLoginCallbackHandler",
    "oauthbearer.OAuthBearerLoginModule",
    "oauthbearer.OAuthBearerValidatorCallbackHandler",
    "oauthbearer.internals.OAuthBearerRefreshingLogin",
    "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
    "oauthbearer.secured.OAuthBearerLoginCallbackHandler",
    "oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
    "plain.PlainLoginModule",
    "plain.internals.PlainServerCallbackHandler",
    "scram.ScramLoginModule",
    "scram.internals.ScramServerCallbackHandler",
    "ssl.CommonNameLoggingSslEngineFactory",
    "ssl.DefaultSslEngineFactory",
];

/// The login modules without their packages.
pub(crate) const LOGIN_MODULES: [&str; 4] = [
    "Krb5LoginModule",
    "OAuthBearerLoginModule",
    "PlainLoginModule",
    "ScramLoginModule",
];
const KERBEROS_CLASSES: [&str; 2] = [
    "com.ibm.security.auth.module.Krb5LoginModule",
    "com.sun.security.auth.module.Krb5LoginModule",
];

pub(crate) const PLAIN_USERS: &str = "plain.sasl.jaas.config";

/// Why any other security key is rejected at run time.
pub(crate) const ONLY_THESE: &str = "Only a listener's ssl.keystore.*, ssl.truststore.*, \
     ssl.key.* and plain.sasl.jaas.config can be updated at run time, with the listener \
     name in lower case. Set this key in server.properties, and restart the node.";

/// Whether the key is one of the [`tls::KEYS`] that describe a keystore or a truststore.
fn is_store_key(key: &str) -> bool {
    let prefixes = ["ssl.key.", "ssl.keystore.", "ssl.truststore."];
    tls::KEYS.contains(&key) && prefixes.iter().any(|prefix| key.starts_with(prefix))
}

/// The listener, if `name` is one of its security keys that change at run time.
#[must_use]
pub fn dynamic_listener_of(name: &str) -> Option<&str> {
    let (listener, key) = listener_prefix::split(name)?;
    let is_applied =
        (key == PLAIN_USERS || is_store_key(key)) && !listener.contains(char::is_uppercase);
    is_applied.then_some(listener)
}

/// The values that ask for what Raudal does anyway: Kafka's own classes, Java's own algorithms and librdkafka's defaults.
fn is_built_in(key: &str, value: &str) -> bool {
    value.is_empty()
        || (key.ends_with(".class") && is_kafka_class(value))
        || (key == "ssl.trustmanager.algorithm"
            && ["PKIX", "SunPKIX", "SunX509", "X509"].contains(&value))
        || (key == "ssl.provider" && value == "SunJSSE")
        || (key == "sasl.oauthbearer.grant.type" && value == "client_credentials")
        || (key == "sasl.oauthbearer.metadata.authentication.type" && value == "none")
}

fn is_kafka_class(class: &str) -> bool {
    class
        .strip_prefix(KAFKA_PACKAGE)
        .is_some_and(|name| KAFKA_CLASSES.contains(&name))
}

/// Rejects a custom login module, which may check more than Kafka's does. The package may be omitted.
pub(crate) fn check_login_module(jaas: &JaasEntry) -> Result<(), String> {
    let class = jaas.class();
    let is_original =
        class == jaas.module() || is_kafka_class(class) || KERBEROS_CLASSES.contains(&class);
    if is_original && LOGIN_MODULES.contains(&jaas.module()) {
        return Ok(());
    }
    // Any other word may be the rest of a password.
    let name = Some(class).filter(|name| name.ends_with("LoginModule"));
    Err(format!(
        "{} is not a built-in login module, and Java classes cannot be loaded",
        name.unwrap_or("the first word of an entry")
    ))
}

/// What to use instead of a plug-in that restricts clients even without TLS and SASL. `None` for other keys.
#[must_use]
pub fn replacement(key: &str) -> Option<&'static str> {
    match key {
        "alter.config.policy.class.name" | "create.topic.policy.class.name" => {
            Some("replace it with the dynamic cluster configs raudal.topic.policy.*")
        }
        "client.quota.callback.class" => Some("replace it with client quotas (`kcli quota`)"),
        "principal.builder.class" => {
            Some("replace it with ssl.principal.mapping.rules or sasl.oauthbearer.sub.claim.name")
        }
        _ => None,
    }
}

/// The key without the prefixes of a listener and of a mechanism.
pub(crate) fn unprefixed(name: &str) -> &str {
    let key = listener_prefix::split(name).map_or(name, |(_, key)| key);
    match key.split_once('.') {
        Some((mechanism, rest))
            if ["plain", "oauthbearer", "gssapi"].contains(&&*mechanism.to_lowercase())
                || mechanism.to_lowercase().starts_with("scram") =>
        {
            rest
        }
        _ => key,
    }
}

/// Whether the key, also that of a listener, is about trust, identity or secrets.
#[must_use]
pub fn is_about_security(name: &str) -> bool {
    let key = unprefixed(name);
    PREFIXES.iter().any(|prefix| key.starts_with(prefix))
        || table::key(ConfigKeyScope::Broker, key)
            .is_some_and(|known| known.kind() == ConfigType::Password)
}

/// Whether a server that does not act on this security key may continue without it.
#[must_use]
pub fn may_be_ignored(name: &str, value: &str) -> bool {
    is_inert(&INERT_ON_SERVERS, name, value)
}

/// Whether a client that does not act on this security key may continue without it.
#[must_use]
pub fn client_may_ignore(name: &str, value: &str) -> bool {
    is_inert(&INERT_ON_CLIENTS, name, value)
}

fn is_inert(own: &[&str], name: &str, value: &str) -> bool {
    let key = unprefixed(name);
    INERT.iter().chain(own).any(|inert| key.starts_with(inert)) || is_built_in(key, value.trim())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::{ServerConfig, StartupContext};
    use crate::{Properties, broker, has_effect};

    const SECURED: &str =
        "listeners=SASL_SSL://localhost:1\nsasl.enabled.mechanisms=SCRAM-SHA-256\n";

    fn security_keys() -> Vec<&'static str> {
        let names = table::keys(ConfigKeyScope::Broker)
            .iter()
            .map(crate::ConfigKey::name);
        names.filter(|name| is_about_security(name)).collect()
    }

    fn start(line: &str) -> Result<ServerConfig, String> {
        let context = StartupContext {
            host_name: "here".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(&format!("{SECURED}{line}")).unwrap();
        ServerConfig::new(properties, &context).map_err(|problems| problems.to_string())
    }

    #[test]
    fn every_security_key_in_a_file_acts_or_is_rejected_or_is_listed_as_inert() {
        start("").unwrap();
        let idle = security_keys()
            .into_iter()
            .filter(|name| !has_effect(ConfigKeyScope::Broker, name));
        let deciding: Vec<&str> = idle
            .filter(|name| !may_be_ignored(name, "com.example.Own"))
            .collect();
        assert!(
            deciding.contains(&"principal.builder.class")
                && deciding.contains(&"ssl.engine.factory.class")
        );
        for key in deciding {
            for name in [key.to_owned(), format!("listener.name.sasl_ssl.{key}")] {
                let error = start(&format!("{name}=com.example.Own")).unwrap_err();
                assert!(error.starts_with(&name), "{error}");
            }
        }
        let handler = "listener.name.sasl_ssl.scram-sha-256.sasl.server.callback.handler.class";
        assert!(
            start(&format!("{handler}=com.example.Ldap"))
                .unwrap_err()
                .starts_with(handler)
        );
        start("principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder").unwrap();
    }

    #[test]
    fn a_client_ignores_no_key_that_selects_its_credentials() {
        let retriever = |class| {
            format!(
                "oauthbearer.jwt.retriever.class={KAFKA_PACKAGE}oauthbearer.{class}JwtRetriever"
            )
        };
        for (line, is_ignored) in [
            ("kerberos.ticket.renew.jitter=0.1", true),
            ("kerberos.keytab.file=a.keytab", false),
            ("oauthbearer.assertion.algorithm=RS256", true),
            ("oauthbearer.assertion.claim.iss=app", false),
            ("oauthbearer.assertion.file=/assertion", false),
            ("oauthbearer.assertion.private.key.pem=key", false),
            ("oauthbearer.client.credentials.id=app", false),
            ("oauthbearer.config=principal=ana", false),
            ("oauthbearer.expected.audience=kafka", true),
            ("oauthbearer.grant.type=client_credentials", true),
            (
                "oauthbearer.grant.type=urn:ietf:params:oauth:grant-type:jwt-bearer",
                false,
            ),
            ("oauthbearer.metadata.authentication.type=azure_imds", false),
            (&retriever("ClientCredentials"), true),
            (&retriever("JwtBearer"), false),
        ] {
            let (key, value) = line.split_once('=').unwrap();
            assert_eq!(
                client_may_ignore(&format!("sasl.{key}"), value),
                is_ignored,
                "{line}"
            );
        }
    }

    #[test]
    fn every_security_key_at_run_time_is_applied_or_rejected() {
        let mut applied_count = 0;
        for key in security_keys() {
            for prefix in [
                "",
                "listener.name.out.",
                "listener.name.out.plain.",
                "listener.name.out.PLAIN.",
                "listener.name.OUT.",
            ] {
                let name = format!("{prefix}{key}");
                let is_stored =
                    |for_all| broker::check(for_all, [(&*name, "1")], &|_| None).is_ok();
                assert!(!is_stored(true), "{name}");
                assert_eq!(
                    is_stored(false),
                    dynamic_listener_of(&name).is_some(),
                    "{name}"
                );
                applied_count += usize::from(is_stored(false));
            }
        }
        assert_eq!(applied_count, 12);
    }
}
