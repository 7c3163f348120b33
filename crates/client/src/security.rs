//! How connections are secured, by Kafka's keys.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use net::login::SaslAccount;
use net::tls::{ReloadingTlsConnector, TlsSettings};
use security::sasl::SaslMechanism;

use crate::login::{LoginCredential, SaslClientSettings};
use crate::{Address, Error, Result, SettingError};

const PROTOCOL: &str = "security.protocol";
const DNS_LOOKUP: &str = "client.dns.lookup";
const VERIFICATION: &str = "enable.ssl.certificate.verification";

/// librdkafka's keys, each with the Java key that means the same.
const LIBRDKAFKA_KEYS: [(&str, &str); 5] = [
    ("ssl.ca.location", "ssl.truststore.location"),
    ("ssl.ca.pem", "ssl.truststore.certificates"),
    ("ssl.certificate.location", "ssl.keystore.location"),
    ("ssl.certificate.pem", "ssl.keystore.certificate.chain"),
    ("ssl.key.pem", "ssl.keystore.key"),
];

/// A TLS setting of Java or of librdkafka, in Java's words.
pub(crate) fn java_tls_setting(key: &str, value: &str) -> (String, String) {
    let alias = LIBRDKAFKA_KEYS.iter().find(|(alias, _)| *alias == key);
    let value = match (key, value.trim()) {
        // librdkafka's words for the system's issuers, and for no check of the host name.
        ("ssl.ca.location", "probe") | ("ssl.endpoint.identification.algorithm", "none") => "",
        _ => value,
    };
    (
        alias.map_or(key, |(_, java)| java).to_owned(),
        value.to_owned(),
    )
}

/// `security.protocol`, and the `ssl.*` and `sasl.*` keys of a client. By default connections are not encrypted, and
/// there is no login.
///
/// ```
/// # fn main() -> Result<(), client::SettingError> {
/// let mut security = client::Security::default();
/// security.set("security.protocol", "SSL")?;
/// security.set("ssl.truststore.type", "PEM")?;
/// security.set("ssl.truststore.location", "ca.pem")?;
/// # Ok(())
/// # }
/// ```
///
/// To log in, as Java's clients or as librdkafka write it:
///
/// ```
/// # fn main() -> Result<(), client::SettingError> {
/// # let password = "secret";
/// let mut security = client::Security::default();
/// security.set("security.protocol", "SASL_SSL")?;
/// security.set("sasl.mechanism", "SCRAM-SHA-512")?;
/// security.set("sasl.username", "alice")?;
/// security.set("sasl.password", password)?;
/// # Ok(())
/// # }
/// ```
///
/// With a token that something else keeps fresh in a file:
///
/// ```
/// # fn main() -> Result<(), client::SettingError> {
/// let mut security = client::Security::default();
/// security.set("security.protocol", "SASL_SSL")?;
/// security.set("sasl.mechanism", "OAUTHBEARER")?;
/// security.set("sasl.oauthbearer.token.endpoint.url", "file:/run/token")?;
/// # Ok(())
/// # }
/// ```
///
/// [`Client::connect_with`](crate::Client::connect_with) takes it.
#[derive(Clone, Default)]
pub struct Security {
    is_encrypted: bool,
    has_login: bool,
    resolves_bootstrap: bool,
    login: SaslClientSettings,
    /// Replaces `login`.
    account: Option<SaslAccount>,
    values: BTreeMap<String, String>,
}

/// The security settings of all connections, loaded once.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConnectionSecurity {
    /// The TLS connector, if connections are encrypted.
    pub(crate) tls: Option<ReloadingTlsConnector>,
    /// The SASL credential, if connections authenticate.
    pub(crate) proof: Option<LoginCredential>,
    /// For the one broker that is not dialled at its advertised address, with the address to dial.
    pub(crate) reroute: Option<(Address, Address)>,
    /// Whether the bootstrap addresses are those of controllers.
    pub(crate) is_to_controllers: bool,
    /// `client.dns.lookup=resolve_canonical_bootstrap_servers_only`.
    pub(crate) resolves_bootstrap: bool,
}

impl ConnectionSecurity {
    /// The addresses to dial. An alias is not in the brokers' principals and certificates, so `client.dns.lookup` can put
    /// the names behind it first.
    pub(crate) async fn bootstrap_addresses(&self, configured: &[Address]) -> Vec<Address> {
        let mut addresses = Vec::new();
        for address in configured.iter().filter(|_| self.resolves_bootstrap) {
            let host = address.host.clone();
            let names = tokio::task::spawn_blocking(move || net::dns::canonical_names(&host));
            let names = names.await.unwrap_or_default().into_iter();
            addresses.extend(names.map(|name| Address::new(name, address.port)));
        }
        addresses.retain(|address| !configured.contains(address));
        addresses.extend_from_slice(configured);
        addresses
    }

    /// Adds the probable reason if the very first request of a client breaks its connection: a port that wants a login
    /// tells its versions to all, and closes the connection at anything else.
    pub(crate) fn explain(&self, error: Error) -> Error {
        match error {
            Error::Disconnected { address, reason } if self.proof.is_none() => {
                let protocol = match &self.tls {
                    None => "SASL_PLAINTEXT",
                    Some(_) => "SASL_SSL",
                };
                let reason = format!(
                    "{reason} at the first request: if the listener requires SASL authentication, \
                     set security.protocol={protocol}"
                );
                Error::Disconnected { address, reason }
            }
            other => other,
        }
    }
}

impl Security {
    /// The keys that [`Security::set`] knows.
    pub const KEYS: &[&str] = &[
        DNS_LOOKUP,
        VERIFICATION,
        "https.ca.location",
        "https.ca.pem",
        PROTOCOL,
        "sasl.jaas.config",
        "sasl.kerberos.keytab",
        "sasl.kerberos.kinit.cmd",
        "sasl.kerberos.principal",
        "sasl.kerberos.service.name",
        "sasl.mechanism",
        "sasl.mechanisms",
        "sasl.oauthbearer.client.credentials.client.id",
        "sasl.oauthbearer.client.credentials.client.secret",
        "sasl.oauthbearer.client.id",
        "sasl.oauthbearer.client.secret",
        "sasl.oauthbearer.extensions",
        "sasl.oauthbearer.header.urlencode",
        "sasl.oauthbearer.scope",
        "sasl.oauthbearer.token.endpoint.url",
        "sasl.password",
        "sasl.username",
        "ssl.ca.location",
        "ssl.ca.pem",
        "ssl.certificate.location",
        "ssl.certificate.pem",
        "ssl.cipher.suites",
        "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm",
        "ssl.key.location",
        "ssl.key.password",
        "ssl.key.pem",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.keystore.location",
        "ssl.keystore.password",
        "ssl.keystore.type",
        "ssl.truststore.certificates",
        "ssl.truststore.location",
        "ssl.truststore.password",
        "ssl.truststore.type",
    ];

    /// Sets the value of one of Kafka's keys. The values of the `ssl.*` and `sasl.*` keys are checked when a client
    /// connects.
    ///
    /// # Errors
    /// The key is not in [`Security::KEYS`], or Kafka has no such protocol or kind of DNS lookup.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), SettingError> {
        let unsupported = || SettingError::NotYet {
            key: key.to_owned(),
            value: value.to_owned(),
        };
        if key == PROTOCOL {
            (self.is_encrypted, self.has_login) = match value.trim().to_ascii_uppercase().as_str() {
                "PLAINTEXT" => (false, false),
                "SSL" => (true, false),
                "SASL_PLAINTEXT" => (false, true),
                "SASL_SSL" => (true, true),
                _ => return Err(unsupported()),
            };
        } else if key == DNS_LOOKUP {
            self.resolves_bootstrap = match value.trim().to_ascii_lowercase().as_str() {
                "resolve_canonical_bootstrap_servers_only" => true,
                // Kafka before 3.0 also has `default`.
                "use_all_dns_ips" | "default" | "" => false,
                _ => return Err(unsupported()),
            };
        } else if self.login.set(key, value) {
            // It was one of its keys.
        } else if Self::KEYS.contains(&key) {
            self.values.extend([java_tls_setting(key, value)]);
        } else {
            return Err(SettingError::UnknownKey(key.to_owned()));
        }
        Ok(())
    }

    /// Allows the token endpoint to be one of these comma-separated URLs, even with `http://` on another machine. Java has
    /// this list in the system property `org.apache.kafka.sasl.oauthbearer.allowed.urls`.
    pub fn allow_oauth_urls(&mut self, urls: &str) {
        urls.clone_into(&mut self.login.allowed_urls);
    }

    /// Logs in with this OAUTHBEARER token, whatever the `sasl.*` keys say. Only
    /// [`Client::renew_bearer_token`](crate::Client::renew_bearer_token) renews it.
    pub fn set_bearer_token(&mut self, token: &str) {
        self.set_account(SaslMechanism::OAuthBearer, "", token);
    }

    /// Acts as this user, through SASL EXTERNAL on an SSL listener. Only Raudal's brokers allow that, and only if the
    /// client's certificate names a super user.
    pub fn impersonate(&mut self, user: &str) {
        self.set_account(SaslMechanism::External, user, "");
    }

    fn set_account(&mut self, mechanism: SaslMechanism, user: &str, password: &str) {
        let (user, password) = (user.to_owned(), password.to_owned());
        self.account = Some(SaslAccount {
            mechanism,
            user,
            password,
            is_delegation: false,
        });
    }

    /// Whether connections are encrypted.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.is_encrypted
    }

    /// Whether connections begin with a login.
    #[must_use]
    pub fn has_login(&self) -> bool {
        self.has_login
    }

    /// The user that is to log in and has no password yet: `sasl.password` sets it.
    #[must_use]
    pub fn lacks_password_of(&self) -> Option<String> {
        self.login.lacks_password_of().filter(|_| self.has_login)
    }

    /// Reads what connections need: the certificates, and who logs in.
    pub(crate) async fn access(&self) -> Result<ConnectionSecurity> {
        let proof = match &self.account {
            Some(account) if account.mechanism == SaslMechanism::OAuthBearer => Ok(Some(
                LoginCredential::GivenToken(Arc::new(account.clone().into())),
            )),
            Some(account) => Ok(Some(LoginCredential::Password(account.clone()))),
            None => self.has_login.then(|| self.login.proof()).transpose(),
        };
        Ok(ConnectionSecurity {
            proof: proof.map_err(|reason| Error::InvalidConfig { reason })?,
            tls: self.connector().await?,
            reroute: None,
            is_to_controllers: false,
            resolves_bootstrap: self.resolves_bootstrap,
        })
    }

    fn keys(&self) -> impl Iterator<Item = &str> {
        self.values
            .keys()
            .map(String::as_str)
            .chain(self.login.keys())
    }

    async fn connector(&self) -> Result<Option<ReloadingTlsConnector>> {
        if !self.is_encrypted {
            return Ok(None);
        }
        let invalid = |reason: String| Error::InvalidConfig { reason };
        let verifies = |text: &String| {
            ["true", "t", "1"]
                .iter()
                .any(|yes| text.trim().eq_ignore_ascii_case(yes))
        };
        if !self.values.get(VERIFICATION).is_none_or(verifies) {
            return Err(invalid(format!(
                "{VERIFICATION} cannot be disabled: set ssl.ca.location to the broker's \
                 certificate or to its CA certificate"
            )));
        }
        let values = self.values.clone();
        let reading = tokio::task::spawn_blocking(move || {
            let settings = TlsSettings::read(|key| values.get(key).map(String::as_str))?;
            ReloadingTlsConnector::new(&settings)
        });
        let read = reading.await.map_err(|error| invalid(error.to_string()))?;
        read.map(Some).map_err(|error| invalid(error.to_string()))
    }
}

/// Prints no values, because some are secrets.
impl fmt::Debug for Security {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Security")
            .field("is_encrypted", &self.is_encrypted)
            .field("has_login", &self.has_login)
            .field("keys", &self.keys().collect::<Vec<_>>())
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn certificates_are_read_only_for_encrypted_connections() {
        let mut security = Security::default();
        security
            .set("ssl.truststore.location", "/no/such.pem")
            .expect("a known key");
        assert!(matches!(security.connector().await, Ok(None)));
        security.set("security.protocol", "ssl").expect("supported");
        let error = security.connector().await.expect_err("no such file");
        assert!(
            error.to_string().contains("/no/such.pem cannot be read"),
            "{error}"
        );
    }

    #[test]
    fn what_this_version_lacks_is_refused_and_not_passed_over() {
        let mut security = Security::default();
        let protocol = security.set("security.protocol", "SASL_TLS");
        assert!(matches!(protocol, Err(SettingError::NotYet { .. })));
        let unknown = security.set("ssl.engine.factory.class", "x.Y");
        assert!(matches!(unknown, Err(SettingError::UnknownKey(_))));
    }

    #[tokio::test]
    async fn who_logs_in_only_matters_with_a_login() {
        let mut security = Security::default();
        security.set("sasl.mechanism", "NTLM").expect("a known key");
        security.set("sasl.username", "alice").expect("a known key");
        let access = security.access().await.expect("not looked at");
        assert!(access.proof.is_none() && security.lacks_password_of().is_none());
        security
            .set("security.protocol", "sasl_plaintext")
            .expect("supported");
        assert_eq!(security.lacks_password_of().as_deref(), Some("alice"));
        security
            .set("sasl.password", "hunter2")
            .expect("a known key");
        let error = security.access().await.expect_err("unsupported");
        assert!(
            error.to_string().starts_with("sasl.mechanism=NTLM"),
            "{error}"
        );
        assert!(!format!("{security:?}").contains("hunter2"));
    }
}
