//! Parses the `sasl.*` keys into a mechanism and credentials.

use std::sync::Arc;
use std::time::Duration;

use net::kerberos::KerberosInitiator;
use net::login::{SaslAccount, SaslCredential, TokenSource};
use parking_lot::Mutex;
use security::jaas::JaasEntry;
use security::kerberos::{KerberosKeySource, KerberosLogin};
use security::sasl::SaslMechanism;
use security::sasl::bearer::SaslExtensions;

use crate::oauth_login::OAuthLoginSettings;

const MECHANISM: &str = "sasl.mechanism";
pub(crate) const JAAS: &str = "sasl.jaas.config";
const USER: &str = "sasl.username";
const PASSWORD: &str = "sasl.password";
const SERVICE_NAME: &str = "sasl.kerberos.service.name";
const KEYTAB: &str = "sasl.kerberos.keytab";
const KINIT: &str = "sasl.kerberos.kinit.cmd";
const PRINCIPAL: &str = "sasl.kerberos.principal";

/// The credential that a client presents at each login.
#[derive(Clone, Debug)]
pub(crate) enum LoginCredential {
    /// A name and a password.
    Password(SaslAccount),
    /// A source of tokens, which may return a new token for each login.
    Token(Arc<TokenSource>, SaslExtensions),
    /// A token that the application has given, and may replace.
    GivenToken(Arc<Mutex<SaslAccount>>),
    /// A source of Kerberos tickets.
    Kerberos(KerberosInitiator),
}

impl LoginCredential {
    /// The credential for one login to the broker on `host`.
    ///
    /// # Errors
    /// There is no token or ticket.
    pub(crate) async fn for_login(
        &self,
        host: &str,
        api_timeout: Duration,
    ) -> Result<SaslCredential, net::login::Error> {
        match self {
            Self::Password(account) => Ok(account.into()),
            Self::GivenToken(account) => Ok(SaslCredential::Account(account.lock().clone())),
            Self::Token(source, extensions) => {
                let account = SaslAccount {
                    mechanism: SaslMechanism::OAuthBearer,
                    user: String::new(),
                    // Most clients have a password, and their tasks would be larger by this future.
                    password: Box::pin(source.token()).await?,
                    is_delegation: false,
                };
                Ok(SaslCredential::Bearer(account, extensions.clone()))
            }
            Self::Kerberos(initiator) => Box::pin(initiator.credential(host, api_timeout)).await,
        }
    }

    /// What was shown is refused.
    pub(crate) fn is_refused(&self) {
        if let Self::Token(source, _) = self {
            source.forget();
        }
    }
}

/// The values in the order in which they were set: a later one wins, also over the user or password in
/// `sasl.jaas.config`.
#[derive(Clone, Default)]
pub(crate) struct SaslClientSettings {
    values: Vec<(&'static str, String)>,
    /// The token endpoints that need no TLS.
    pub(crate) allowed_urls: String,
}

/// What the values say so far.
#[derive(Default)]
struct Parts {
    mechanism: Option<String>,
    user: Option<String>,
    password: Option<String>,
    /// The user is the id of a delegation token.
    is_delegation: bool,
    jaas: Option<JaasEntry>,
    service_name: Option<String>,
    keytab: Option<String>,
    principal: Option<String>,
    kinit_command: Option<String>,
}

impl SaslClientSettings {
    /// Sets a value. Returns whether the key is one of these.
    pub(crate) fn set(&mut self, key: &str, value: &str) -> bool {
        let key = match key {
            // librdkafka has both spellings.
            MECHANISM | "sasl.mechanisms" => MECHANISM,
            JAAS => JAAS,
            USER => USER,
            PASSWORD => PASSWORD,
            SERVICE_NAME => SERVICE_NAME,
            KEYTAB => KEYTAB,
            PRINCIPAL => PRINCIPAL,
            KINIT => KINIT,
            _ => match OAuthLoginSettings::key(key) {
                Some(key) => key,
                None => return false,
            },
        };
        self.values.push((key, value.to_owned()));
        true
    }

    /// The keys that have a value.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.values.iter().map(|(key, _)| *key)
    }

    /// The user whose password is missing.
    pub(crate) fn lacks_password_of(&self) -> Option<String> {
        let parts = self.parts().ok()?;
        let is_needed = parts.password.is_none() && parts.mechanism() != Ok(SaslMechanism::Gssapi);
        parts.user.filter(|_| is_needed)
    }

    /// What the values say that the client shows.
    ///
    /// # Errors
    /// What is missing or cannot be used, without a password.
    pub(crate) fn proof(&self) -> Result<LoginCredential, String> {
        let parts = self.parts()?;
        let mechanism = parts.mechanism()?;
        if mechanism == SaslMechanism::Gssapi {
            return Ok(LoginCredential::Kerberos(KerberosInitiator::new(
                parts.kerberos()?,
            )));
        }
        if parts.is_delegation && !matches!(mechanism, SaslMechanism::Scram(_)) {
            return Err(format!(
                "{JAAS} has a delegation token: set {MECHANISM} to SCRAM-SHA-512 or SCRAM-SHA-256"
            ));
        }
        if mechanism == SaslMechanism::OAuthBearer {
            let settings = OAuthLoginSettings {
                values: &self.values,
                jaas: parts.jaas.as_ref(),
            };
            let source = Arc::new(settings.token_source(&self.allowed_urls)?);
            return Ok(LoginCredential::Token(source, settings.extensions()?));
        }
        let has_jaas = self.keys().any(|key| key == JAAS);
        let given = |part: Option<String>, key: &str, option: &str| match part {
            Some(text) if text.contains('\0') => Err(format!("{key} contains a NUL character")),
            Some(text) if !text.is_empty() => Ok(text),
            _ if has_jaas => Err(format!(
                "{JAAS} has no {option}: add {option}=\"...\" to it, or set {key}"
            )),
            _ => Err(format!(
                "{key} is missing: set it, or set {JAAS} as for a Java client"
            )),
        };
        Ok(LoginCredential::Password(SaslAccount {
            mechanism,
            user: given(parts.user, USER, "username")?,
            password: given(parts.password, PASSWORD, "password")?,
            is_delegation: parts.is_delegation,
        }))
    }

    fn parts(&self) -> Result<Parts, String> {
        let mut parts = Parts::default();
        for (key, value) in &self.values {
            match *key {
                MECHANISM => parts.mechanism = Some(value.clone()),
                USER => {
                    parts.user = Some(value.clone());
                    // Another user than that of the line has a password.
                    parts.is_delegation = false;
                }
                PASSWORD => parts.password = Some(value.clone()),
                SERVICE_NAME => parts.service_name = Some(value.trim().to_owned()),
                KEYTAB => parts.keytab = Some(value.trim().to_owned()),
                PRINCIPAL => parts.principal = Some(value.trim().to_owned()),
                KINIT => parts.kinit_command = Some(value.clone()),
                JAAS => parts.take_jaas(value)?,
                _ => {}
            }
        }
        Ok(parts)
    }
}

impl Parts {
    fn take_jaas(&mut self, text: &str) -> Result<(), String> {
        let jaas = JaasEntry::parse(text).map_err(|error| format!("{JAAS} {error}"))?;
        let option = |name| jaas.option(name).map(ToOwned::to_owned);
        let is_delegation = jaas.option("tokenauth");
        self.is_delegation = is_delegation.is_some_and(|it| it.eq_ignore_ascii_case("true"));
        self.user = option("username").or(self.user.take());
        self.password = option("password").or(self.password.take());
        self.jaas = Some(jaas);
        Ok(())
    }

    /// Kafka's default, GSSAPI, applies only if another setting is about Kerberos.
    fn mechanism(&self) -> Result<SaslMechanism, String> {
        let has_kerberos = match &self.jaas {
            Some(jaas) => jaas.module() == KerberosLogin::MODULE,
            None => self.service_name.is_some() || self.keytab.is_some(),
        };
        let default = if has_kerberos { "GSSAPI" } else { "" };
        mechanism(self.mechanism.as_deref().unwrap_or(default))
    }

    /// librdkafka's keys take precedence over the options of the login module.
    fn kerberos(self) -> Result<KerberosLogin, String> {
        let login = self.jaas.as_ref().map(KerberosLogin::from_jaas).transpose();
        let login = login.and_then(|login| {
            login
                .unwrap_or_default()
                .with_service_name(self.service_name.as_deref())
        });
        let login = login.map_err(|reason| format!("{JAAS}: {reason}"))?;
        let keytab = self.keytab.filter(|path| !path.is_empty());
        let sources = keytab.map_or(login.sources, |path| {
            vec![KerberosKeySource::Keytab(Some(path))]
        });
        let has_keytab = matches!(sources.first(), Some(KerberosKeySource::Keytab(_)));
        // Java runs the command only to renew a ticket.
        if self.jaas.is_none()
            && !has_keytab
            && self.kinit_command.as_deref().is_some_and(may_log_in)
        {
            return Err(format!(
                "{KINIT} is not supported, because no configured command is run: set {KEYTAB} and \
                 {PRINCIPAL}, or remove it to use the ticket cache of kinit"
            ));
        }
        Ok(KerberosLogin {
            principal: self.principal.or(login.principal),
            sources,
            ..login
        })
    }
}

/// Whether librdkafka's command may get a ticket, and so decide who logs in. Users disable it with `true`, `:` or `echo`.
fn may_log_in(command: &str) -> bool {
    let mut words = command.split_whitespace();
    match words.next().and_then(|path| path.rsplit('/').next()) {
        None | Some("true" | ":" | "echo") => command.contains(['|', ';', '&']),
        Some("kinit") => words.any(|word| word != "-R"),
        Some(_) => true,
    }
}

fn mechanism(name: &str) -> Result<SaslMechanism, String> {
    let name = name.trim();
    if let Some(mechanism) = SaslMechanism::named(&name.to_ascii_uppercase()) {
        return Ok(mechanism);
    }
    let known = SaslMechanism::ALL.map(SaslMechanism::name).join(", ");
    Err(match name {
        "" => format!(
            "{MECHANISM} is missing: set it to a mechanism that the brokers enable, one of {known}"
        ),
        name => format!("{MECHANISM}={name}: this client supports {known}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALICE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required \
                         username=\"alice\" password=\"hunter2\";";

    fn account(login: &SaslClientSettings) -> SaslAccount {
        match login.proof() {
            Ok(LoginCredential::Password(account)) => account,
            other => panic!("{other:?}"),
        }
    }

    fn login(values: &[(&str, &str)]) -> SaslClientSettings {
        let mut login = SaslClientSettings::default();
        for (key, value) in values {
            assert!(login.set(key, value), "{key}");
        }
        login
    }

    #[test]
    fn the_spellings_of_java_and_of_librdkafka_mean_the_same() {
        let java = login(&[("sasl.mechanism", "SCRAM-SHA-256"), (JAAS, ALICE)]);
        let other = login(&[
            ("sasl.mechanisms", "SCRAM-SHA-256"),
            (USER, "alice"),
            (PASSWORD, "hunter2"),
        ]);
        assert_eq!(account(&other), account(&java));
        assert_eq!(account(&java).password, "hunter2");
    }

    #[test]
    fn a_later_value_wins_over_its_part_of_the_line() {
        let later = login(&[("sasl.mechanism", "plain"), (JAAS, ALICE), (PASSWORD, "x")]);
        let later = account(&later);
        assert_eq!((&*later.user, &*later.password), ("alice", "x"));
        let earlier = login(&[("sasl.mechanism", "plain"), (PASSWORD, "x"), (JAAS, ALICE)]);
        assert_eq!(account(&earlier).password, "hunter2");
    }

    #[test]
    fn what_is_missing_or_not_supported_is_named() {
        let error = |values: &[(&str, &str)]| login(values).proof().expect_err("refused");
        let kerberos = error(&[("sasl.mechanism", "GSSAPI"), (JAAS, ALICE)]);
        assert!(kerberos.contains("Krb5LoginModule"));
        let unknown = error(&[("sasl.mechanism", "NTLM"), (JAAS, ALICE)]);
        assert!(unknown.contains("NTLM") && unknown.contains("SCRAM-SHA-512"));
        assert!(error(&[(JAAS, ALICE)]).starts_with("sasl.mechanism is missing"));
        let halves = [("sasl.mechanism", "PLAIN"), (USER, "alice")];
        assert!(error(&halves).starts_with("sasl.password is missing"));
        assert_eq!(login(&halves).lacks_password_of().as_deref(), Some("alice"));
        for option in ["username", "password"] {
            let line = ALICE.replace(option, "other");
            let lacking = error(&[("sasl.mechanism", "PLAIN"), (JAAS, &line)]);
            assert!(lacking.starts_with(&format!("{JAAS} has no {option}")));
        }
        let unclosed = error(&[("sasl.mechanism", "PLAIN"), (JAAS, "M password=\"hunter2;")]);
        assert!(unclosed.contains("quotation mark") && !unclosed.contains("hunter2"));
    }

    #[test]
    fn a_delegation_token_is_marked_as_in_java_and_needs_scram() {
        let line = ALICE.replace(';', " tokenauth=\"true\";");
        assert!(
            account(&login(&[
                ("sasl.mechanism", "SCRAM-SHA-512"),
                (JAAS, &line)
            ]))
            .is_delegation
        );
        assert!(
            !account(&login(&[
                ("sasl.mechanism", "SCRAM-SHA-512"),
                (JAAS, ALICE)
            ]))
            .is_delegation
        );
        let plain = login(&[("sasl.mechanism", "PLAIN"), (JAAS, &line)]).proof();
        assert!(plain.expect_err("refused").contains("SCRAM-SHA-512"));
    }

    #[test]
    fn a_kinit_command_is_refused_if_it_would_decide_who_logs_in() {
        let is_refused = |command, more: (&str, &str)| {
            let proof = login(&[(SERVICE_NAME, "kafka"), (KINIT, command), more]).proof();
            proof.is_err_and(|error| error.starts_with(KINIT))
        };
        let (cache, keytab) = ((PRINCIPAL, "ana"), (KEYTAB, "ana.keytab"));
        for command in [
            "kinit -kt a.keytab a",
            "echo secret | kinit a",
            "/opt/login.sh",
        ] {
            assert!(
                is_refused(command, cache) && !is_refused(command, keytab),
                "{command}"
            );
        }
        for command in ["", "/usr/bin/kinit", "kinit -R", "echo skipped", "true"] {
            assert!(!is_refused(command, cache), "{command}");
        }
    }
}
