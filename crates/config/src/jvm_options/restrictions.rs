//! Finds the JVM options with which Kafka would keep out a peer that Raudal admits.

use security::sasl::SaslMechanism;
use security::sasl::bearer::OAuthEndpoint;

use super::{JvmOptions, allowed_oauth_urls, file_path, read_file};
use crate::problem::{StartupProblem, StartupProblems};
use crate::properties::Properties;
use crate::providers::ProviderEnvironment;
use crate::server::ServerConfig;
use crate::value::items;
use crate::{sasl, tls};

const SECURITY_FILE: &str = "java.security.properties";
const TRUSTSTORES: [&str; 2] = ["ssl.truststore.location", "ssl.truststore.certificates"];
const NO_EQUIVALENT: &str = "there is no equivalent, so remove it if the defaults are acceptable";

/// Java reads these only from a file of security properties, and ignores them as `-D` options.
const SECURITY_PROPERTIES: [&str; 5] = [
    "jdk.certpath.disabledAlgorithms",
    "jdk.disabled.namedCurves",
    "jdk.sasl.disabledMechanisms",
    "jdk.security.caDistrustPolicies",
    "jdk.tls.disabledAlgorithms",
];

/// Entries of Java's lists of disabled algorithms that Raudal does not support anyway.
const NEVER_ENABLED: &str = "SSLv2Hello, SSLv3, TLSv1, TLSv1.1, DTLSv1.0, RC4, DES, DESede, 3DES_EDE_CBC, anon, NULL, \
    ECDH, DH, DHE, DSA, MD2, MD5, MD5withRSA, TLS_RSA_*, DH keySize < 1024, DH keySize < 2048, DSA keySize < 1024, \
    EC keySize < 224, RSA keySize < 1024, RSA keySize < 2048";

/// What a process uses. An option for anything else restricts nothing.
#[derive(Clone, Copy)]
struct SecurityUsage {
    is_server: bool,
    has_sasl: bool,
    has_kerberos: bool,
    has_https_provider: bool,
    tls: Option<TrustSource>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TrustSource {
    Truststore,
    /// The system's CAs verify some peer. Java would use `javax.net.ssl.trustStore` for it.
    System,
}

impl TrustSource {
    const fn new(has_truststore: bool) -> Self {
        if has_truststore {
            Self::Truststore
        } else {
            Self::System
        }
    }
}

/// Checks the options in a node's environment.
///
/// # Errors
/// Each option that would restrict access to Kafka with this configuration, and a JWKS URL without TLS that no option allows.
pub fn check_server(
    config: &ServerConfig,
    system: &dyn ProviderEnvironment,
) -> Result<(), StartupProblems> {
    let (properties, listeners) = (&config.properties, &config.listeners);
    let to_brokers = listeners
        .broker
        .iter()
        .filter(|listener| listener.name == listeners.inter_broker_name)
        .map(|listener| (&listener.name, listener.protocol));
    let to_controllers = listeners
        .secured_controllers
        .iter()
        .map(|(name, protocol)| (name, *protocol));
    let to_nodes = to_brokers
        .chain(to_controllers)
        .filter(|(_, protocol)| protocol.has_tls())
        .map(|(name, _)| {
            let mut stores = TRUSTSTORES
                .iter()
                .filter_map(|key| tls::text(properties, name, key));
            stores.any(|store| !store.trim().is_empty())
        });
    let to_identity_providers = config
        .logins
        .values()
        .filter_map(|login| login.tokens.as_ref())
        .filter(|tokens| matches!(tokens.keys, OAuthEndpoint::Web(ref url) if url.scheme_str() == Some("https")))
        .map(|tokens| {
            tokens
                .trust
                .iter()
                .any(|(key, _)| TRUSTSTORES.contains(&key.as_str()))
        });
    let has_https_provider = to_identity_providers.clone().next().is_some();
    let outgoing = to_nodes
        .chain(to_identity_providers)
        .map(TrustSource::new)
        .max();
    let usage = SecurityUsage {
        is_server: true,
        has_sasl: sasl::is_used(properties),
        has_kerberos: config.logins.values().any(|login| login.kerberos.is_some()),
        has_https_provider,
        tls: outgoing.or(tls::is_used(properties).then_some(TrustSource::Truststore)),
    };
    let mut problems = usage.check(system);
    let allowed_urls = allowed_oauth_urls(system);
    let mut tokens = config
        .logins
        .values()
        .filter_map(|login| login.tokens.as_ref());
    problems.extend(tokens.find_map(|tokens| tokens.check_allowed(&allowed_urls).err()));
    if problems.is_empty() {
        Ok(())
    } else {
        Err(StartupProblems(problems))
    }
}

/// A warning for each option that would restrict which brokers a Java client trusts, or change its Kerberos login. `get`
/// returns the client's settings. These are not errors, because a shell's options are often meant for other Java programs.
pub fn client_warnings<'a>(
    get: impl Fn(&str) -> Option<&'a str>,
    system: &dyn ProviderEnvironment,
) -> Vec<String> {
    let protocol = get("security.protocol").unwrap_or_default().to_uppercase();
    let mechanism = get("sasl.mechanism").or_else(|| get("sasl.mechanisms"));
    let mut stores = TRUSTSTORES
        .into_iter()
        .chain(["ssl.ca.location", "ssl.ca.pem"])
        .filter_map(&get);
    let usage = SecurityUsage {
        is_server: false,
        has_sasl: false,
        has_kerberos: protocol.contains("SASL")
            && mechanism.is_none_or(|name| name.eq_ignore_ascii_case("GSSAPI")),
        has_https_provider: get("sasl.oauthbearer.token.endpoint.url")
            .is_some_and(|url| url.starts_with("https:")),
        tls: protocol
            .contains("SSL")
            .then(|| TrustSource::new(stores.any(|store| !store.trim().is_empty()))),
    };
    usage
        .check(system)
        .iter()
        .map(|problem| format!("ignoring {problem}"))
        .collect()
}

impl SecurityUsage {
    fn check(self, system: &dyn ProviderEnvironment) -> Vec<StartupProblem> {
        let options = JvmOptions::read(system);
        let is_secured = self.has_sasl || self.tls.is_some();
        let mut problems = if is_secured {
            options.unreadable_files
        } else {
            Vec::new()
        };
        for (name, (value, variable)) in &options.properties {
            if SECURITY_PROPERTIES.contains(&name.as_str()) {
                continue;
            }
            let found = if name == SECURITY_FILE && is_secured && !value.is_empty() {
                self.check_security_file(file_path(value), system)
            } else {
                Vec::from_iter(
                    self.remedy(name, value)
                        .map(|remedy| (not_applied("this JVM option"), remedy)),
                )
            };
            problems.extend(found.into_iter().map(|(reason, remedy)| {
                let reason = format!("{reason} (set by {variable})");
                StartupProblem::new(&format!("-D{name}"), Some(value), reason, remedy)
            }));
        }
        problems
    }

    /// Returns reasons with their remedies. Many such files only tune the DNS cache.
    fn check_security_file(
        self,
        path: &str,
        system: &dyn ProviderEnvironment,
    ) -> Vec<(String, &'static str)> {
        let parse = |text: String| Properties::parse(&text).map_err(|error| error.to_string());
        let file = match read_file(path, system).and_then(parse) {
            Ok(file) => file,
            Err(reason) => return vec![(reason, "correct the file, or remove the option")],
        };
        let loads_more = ["include", "login.config.url.", "security.provider."];
        let restrictions = file.iter().filter_map(|(name, value)| {
            let remedy = if loads_more.iter().any(|prefix| name.starts_with(prefix)) {
                NO_EQUIVALENT
            } else {
                self.remedy(name, value.trim())?
            };
            Some((not_applied(&format!("{name} in this file")), remedy))
        });
        restrictions.collect()
    }

    /// What to do instead, if this system or security property restricts access.
    fn remedy(self, name: &str, value: &str) -> Option<&'static str> {
        match name {
            "java.security.manager" => (self.is_server && !["allow", "disallow"].contains(&value))
                .then_some("replace it with firewall rules or ACLs"),
            _ if value.is_empty() => None,
            "jdk.sasl.disabledMechanisms" => items(value)
                .filter_map(SaslMechanism::named)
                .any(|mechanism| self.has_kerberos || (self.has_sasl && mechanism != SaslMechanism::Gssapi))
                .then_some("replace it with sasl.enabled.mechanisms"),
            "java.security.krb5.kdc" | "java.security.krb5.realm" => {
                self.has_kerberos.then_some("name the realm in the file of java.security.krb5.conf")
            }
            "sun.security.krb5.principal" => (self.has_kerberos && !self.is_server)
                .then_some("replace it with the option principal in sasl.jaas.config"),
            _ if self.tls.is_none() || (name.starts_with("jdk.tls.server.") && !self.is_server) => None,
            // Java consults CRL distribution points and OCSP responders only with this option.
            "com.sun.net.ssl.checkRevocation" if value.eq_ignore_ascii_case("false") => None,
            "com.sun.net.ssl.checkRevocation" if self.is_server => {
                Some("replace it with a CRL file in raudal.ssl.crl.location")
            }
            "javax.net.ssl.trustStore" => (self.tls == Some(TrustSource::System))
                .then_some("set ssl.truststore.location (for an identity provider, as an option in sasl.jaas.config)"),
            // On Kafka's own connections, `ssl.enabled.protocols` overrides this option and the one for servers.
            "jdk.tls.client.protocols" if self.has_https_provider => items(value)
                .all(|version| version != "TLSv1.2")
                .then_some("replace it with the option ssl.enabled.protocols in sasl.jaas.config"),
            "jdk.tls.client.cipherSuites" | "jdk.tls.server.cipherSuites" => Some("replace it with ssl.cipher.suites"),
            "jdk.tls.allowLegacyMasterSecret" | "jdk.tls.allowLegacyResumption" => value
                .eq_ignore_ascii_case("false")
                .then_some("replace it with ssl.enabled.protocols=TLSv1.3"),
            "jdk.tls.disabledAlgorithms" => {
                disables_more(value).then_some("replace it with ssl.enabled.protocols and ssl.cipher.suites")
            }
            "jdk.certpath.disabledAlgorithms" => disables_more(value).then_some(NO_EQUIVALENT),
            "com.sun.net.ssl.checkRevocation"
            | "jdk.disabled.namedCurves"
            | "jdk.security.caDistrustPolicies"
            | "jdk.tls.client.SignatureSchemes"
            | "jdk.tls.server.SignatureSchemes"
            | "jdk.tls.namedGroups" => Some(NO_EQUIVALENT),
            // Java's defaults are 8 and 10, and the option is mostly used to raise them.
            _ if name.starts_with("jdk.tls.") && name.ends_with("CertificateChainLength") => {
                value.parse().is_ok_and(|length: u32| length < 8).then_some(NO_EQUIVALENT)
            }
            _ => None,
        }
    }
}

fn not_applied(setting: &str) -> String {
    format!("{setting} can restrict access, and Raudal has no JVM to apply it")
}

fn disables_more(algorithms: &str) -> bool {
    !items(algorithms)
        .all(|entry| items(NEVER_ENABLED).any(|known| known.eq_ignore_ascii_case(entry)))
}
