//! The `sasl.oauthbearer.*` keys, which configure how a listener validates tokens.
//!
//! ```text
//! sasl.enabled.mechanisms=OAUTHBEARER
//! sasl.oauthbearer.jwks.endpoint.url=https://id.example.com/keys
//! sasl.oauthbearer.expected.issuer=https://id.example.com
//! sasl.oauthbearer.expected.audience=kafka
//! ```
//!
//! Each can be set for one listener, as `listener.name.NAME.oauthbearer.KEY` or `listener.name.NAME.KEY`.

use std::fmt;
use std::time::Duration;

use security::jaas::JaasEntry;
use security::sasl::bearer::{
    ExpectedClaims, OAuthEndpoint, OAuthEndpointError, UserNamePattern, is_public_provider,
};

use crate::key::ConfigKeyScope;
use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::value::ConfigValue;
use crate::{listener_prefix, table};

/// The key that enables `Group:NAME` ACLs.
pub const GROUPS_CLAIM: &str = "raudal.sasl.oauthbearer.groups.claim.name";
/// The key that restricts which of an issuer's accounts may authenticate.
pub const ALLOWED_USERS: &str = "raudal.sasl.oauthbearer.allowed.users";
const KEYS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const REFRESH: &str = "sasl.oauthbearer.jwks.endpoint.refresh.ms";
const BACKOFF: &str = "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms";
const BACKOFF_MAX: &str = "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const ANY_ISSUER: &str = "sasl.oauthbearer.allow.unverified.issuer";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
const ANY_AUDIENCE: &str = "sasl.oauthbearer.allow.unverified.audience";
const SKEW: &str = "sasl.oauthbearer.clock.skew.seconds";
const USER_CLAIM: &str = "sasl.oauthbearer.sub.claim.name";
const SCOPE_CLAIM: &str = "sasl.oauthbearer.scope.claim.name";
const VALIDATOR: &str = "sasl.oauthbearer.jwt.validator.class";
const HANDLER: &str = "sasl.server.callback.handler.class";
const JAAS: &str = "sasl.jaas.config";
const MODULE: &str = "OAuthBearerLoginModule";

/// The keys that are about OAUTHBEARER alone.
pub(crate) const KEYS: [&str; 15] = [
    ALLOWED_USERS,
    GROUPS_CLAIM,
    ANY_AUDIENCE,
    ANY_ISSUER,
    SKEW,
    AUDIENCE,
    ISSUER,
    REFRESH,
    BACKOFF_MAX,
    BACKOFF,
    KEYS_URL,
    VALIDATOR,
    SCOPE_CLAIM,
    USER_CLAIM,
    HANDLER,
];

/// The classes of Kafka that do what this server does. Older versions have them in another package.
const CLASSES: &[&str] = &[
    "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
];
/// Accepts tokens that anyone can make.
const UNSECURED: &str = "OAuthBearerUnsecuredValidatorCallbackHandler";

/// The settings with which a listener validates OAUTHBEARER tokens.
#[derive(Clone, PartialEq, Eq)]
pub struct OAuthBearerConfig {
    /// The JWKS endpoint, which serves the identity provider's public keys.
    pub keys: OAuthEndpoint,
    /// The `ssl.*` options of the JAAS config, used to verify the JWKS endpoint.
    pub trust: Vec<(String, String)>,
    /// The interval at which the public keys are fetched.
    pub refresh: Duration,
    /// The initial backoff after a failed fetch. It doubles with each failure.
    pub backoff: Duration,
    /// The maximum backoff.
    pub backoff_max: Duration,
    /// The claims that a token must have.
    pub expected: ExpectedClaims,
}

/// Prints no values of `ssl.*` options: some are passwords.
impl fmt::Debug for OAuthBearerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let trust: Vec<&str> = self.trust.iter().map(|(name, _)| name.as_str()).collect();
        f.debug_struct("OAuthBearerConfig")
            .field("keys", &self.keys)
            .field("trust", &trust)
            .field("expected", &self.expected)
            .finish_non_exhaustive()
    }
}

/// The keys of one listener.
struct Reader<'p> {
    properties: &'p Properties,
    listener: &'p str,
}

impl OAuthBearerConfig {
    /// Reads the keys of a listener with OAUTHBEARER.
    ///
    /// # Errors
    /// A key is missing without which anyone could log in, or a value cannot be used.
    pub(crate) fn read(properties: &Properties, listener: &str) -> Result<Self, StartupProblem> {
        let reader = Reader {
            properties,
            listener,
        };
        reader.check_class(HANDLER)?;
        reader.check_class(VALIDATOR)?;
        // Fewer would keep both ends busy.
        let pause = |key| Ok(Duration::from_millis(reader.number(key)?.max(100)));
        let (keys, issuer) = (reader.location()?, reader.issuer()?);
        let is_public_provider = is_public_provider(issuer.as_deref(), &keys);
        Ok(Self {
            keys,
            trust: reader.trust()?,
            refresh: Duration::from_millis(reader.number(REFRESH)?.max(1000)),
            backoff: pause(BACKOFF)?,
            backoff_max: pause(BACKOFF_MAX)?,
            expected: ExpectedClaims {
                issuer,
                audience: reader.audience()?,
                skew: Duration::from_secs(reader.number(SKEW)?),
                user_claim: reader.claim(USER_CLAIM),
                groups_claim: reader.groups_claim()?,
                scope_claim: reader.claim(SCOPE_CLAIM),
                allowed_users: reader.allowed_users()?,
                is_public_provider,
            },
        })
    }

    /// Checks a JWKS URL without TLS against the JVM option that allows it.
    ///
    /// # Errors
    /// The option does not list it.
    pub(crate) fn check_allowed(&self, allowed_urls: &str) -> Result<(), StartupProblem> {
        self.keys.check_allowed(allowed_urls).map_err(|reason| {
            let remedy = "use https://, or list the URL if this is a development set-up";
            StartupProblem::new(KEYS_URL, Some(&self.keys.to_string()), reason, remedy)
        })
    }

    /// A warning if the keys are fetched over a network without TLS.
    pub(crate) fn exposed_keys_warning(&self, listener: &str) -> Option<StartupWarning> {
        let message = format!(
            "listener {listener} fetches its keys without TLS, so anybody who can modify that traffic can \
             authenticate as any user"
        );
        self.keys
            .is_exposed()
            .then(|| StartupWarning::new(KEYS_URL, message))
    }

    /// A warning if anybody can authenticate, or may be able to.
    ///
    /// # Errors
    /// Anybody can authenticate, and no authorizer restricts them.
    pub(crate) fn check_public_accounts(
        &self,
        listener: &str,
        has_authorizer: bool,
    ) -> Result<Option<StartupWarning>, StartupProblem> {
        if self.expected.allowed_users.is_some() {
            return Ok(None);
        }
        if !self.expected.is_public_provider {
            // Keys from a file or a proxy do not reveal their provider.
            let message = format!(
                "listener {listener} accepts any issuer; without this key or an authorizer, it rejects the tokens of \
                 public issuers such as Google and Entra ID"
            );
            let may_be_public = self.expected.issuer.is_none() && !has_authorizer;
            return Ok(may_be_public.then(|| StartupWarning::new(ALLOWED_USERS, message)));
        }
        let issuer = self
            .expected
            .issuer
            .clone()
            .unwrap_or_else(|| format!("of {}", self.keys));
        let fact =
            format!("anybody can get a token for listener {listener} from the issuer {issuer}");
        if !has_authorizer {
            let reason = format!("{fact}, and would have full access");
            let remedy = "set it to a pattern for your users, such as .*@example[.]com, or set authorizer.class.name";
            return Err(StartupProblem::new(ALLOWED_USERS, None, reason, remedy));
        }
        let message = format!(
            "{fact}; until this key is set, its accounts get no delegation tokens, and nothing from ACLs for User:* or \
             from allow.everyone.if.no.acl.found"
        );
        Ok(Some(StartupWarning::new(ALLOWED_USERS, message)))
    }
}

impl<'p> Reader<'p> {
    /// The value of a key with the name under which it is set: the most special one counts. An empty text is none.
    fn find(&self, key: &str) -> Option<(String, &'p str)> {
        let (properties, listener) = (self.properties, self.listener);
        let names = [format!("oauthbearer.{key}"), key.to_owned()];
        let mut found = names.iter().filter_map(|name| {
            let text = listener_prefix::text(properties, listener, name)?;
            let name = match properties.get(name) == Some(text) {
                true => name.clone(),
                false => listener_prefix::join(listener, name),
            };
            Some((name, text.trim()))
        });
        found.next().filter(|(_, text)| !text.is_empty())
    }

    fn value(&self, key: &str) -> Result<Option<ConfigValue>, StartupProblem> {
        let known = table::key(ConfigKeyScope::Broker, key);
        let Some((name, text)) = self.find(key) else {
            let default = known.and_then(|key| key.validate(key.default_text()?).ok());
            return Ok(default);
        };
        let value = known.map(|key| key.validate(text)).transpose();
        value.map_err(|error| {
            StartupProblem::new(&name, Some(text), error.to_string(), "correct it")
        })
    }

    /// A whole number. Negative ones are 0.
    fn number(&self, key: &str) -> Result<u64, StartupProblem> {
        Ok(match self.value(key)? {
            Some(ConfigValue::Whole(number)) => u64::try_from(number).unwrap_or(0),
            _ => 0,
        })
    }

    fn location(&self) -> Result<OAuthEndpoint, StartupProblem> {
        const REMEDY: &str =
            "set it to the identity provider's JWKS URL, such as https://id.example.com/keys";
        let Some((name, text)) = self.find(KEYS_URL) else {
            let reason = format!(
                "listener {} enables OAUTHBEARER, which needs the identity provider's keys to \
                 validate tokens",
                self.listener
            );
            return Err(StartupProblem::new(KEYS_URL, None, reason, REMEDY));
        };
        OAuthEndpoint::parse_any(text).map_err(|error| {
            // A password may stand in it.
            let shown = (error != OAuthEndpointError::Secret).then_some(text);
            StartupProblem::new(&name, shown.or(Some("[hidden]")), error.to_string(), REMEDY)
        })
    }

    fn issuer(&self) -> Result<Option<String>, StartupProblem> {
        let issuer = self.find(ISSUER).map(|(_, text)| text.to_owned());
        if issuer.is_some() || self.value(ANY_ISSUER)? == Some(ConfigValue::Boolean(true)) {
            return Ok(issuer);
        }
        let reason = "without an issuer check, tokens of any issuer that uses one of these keys \
             would be accepted";
        let remedy = format!(
            "set it to the expected issuer (iss claim), such as https://id.example.com, or set \
             {ANY_ISSUER}=true"
        );
        Err(StartupProblem::new(ISSUER, None, reason, remedy))
    }

    fn audience(&self) -> Result<Vec<String>, StartupProblem> {
        let audience = match self.value(AUDIENCE)? {
            Some(ConfigValue::List(items)) => items,
            _ => Vec::new(),
        };
        let audience: Vec<String> = audience.into_iter().filter(|it| !it.is_empty()).collect();
        if !audience.is_empty() || self.value(ANY_AUDIENCE)? == Some(ConfigValue::Boolean(true)) {
            return Ok(audience);
        }
        let reason = "without an audience check, any other service that receives a client's token could \
             use it to authenticate here";
        let remedy = format!(
            "set it to the expected audience (aud claim), such as kafka, or set \
                 {ANY_AUDIENCE}=true"
        );
        Err(StartupProblem::new(AUDIENCE, None, reason, remedy))
    }

    fn claim(&self, key: &str) -> String {
        let default = || table::key(ConfigKeyScope::Broker, key)?.default_text();
        let set = self.find(key).map(|(_, text)| text);
        set.or_else(default).unwrap_or_default().to_owned()
    }

    /// Rejects the notations of other products, with which no token would have groups and no DENY ACL would match.
    fn groups_claim(&self) -> Result<Option<String>, StartupProblem> {
        let Some((name, text)) = self.find(GROUPS_CLAIM) else {
            return Ok(None);
        };
        if text.starts_with(['$', '/'])
            || text.contains(['[', '"', '\'', ',', ' '])
            || text.split('.').any(str::is_empty)
        {
            let reason = "it is not the name of one claim";
            let remedy =
                "write a name such as groups or realm_access.roles, without quotes or JSONPath";
            return Err(StartupProblem::new(&name, Some(text), reason, remedy));
        }
        Ok(Some(text.to_owned()))
    }

    fn allowed_users(&self) -> Result<Option<UserNamePattern>, StartupProblem> {
        let parsed = self.find(ALLOWED_USERS).map(|(name, text)| {
            let remedy = "write one such as .*@example[.]com, with | between alternatives";
            let invalid =
                || StartupProblem::new(&name, Some(text), "it is not a regular expression", remedy);
            UserNamePattern::parse(text).ok_or_else(invalid)
        });
        parsed.transpose()
    }

    fn check_class(&self, key: &str) -> Result<(), StartupProblem> {
        let Some((name, text)) = self.find(key) else {
            return Ok(());
        };
        if CLASSES.contains(&text) {
            return Ok(());
        }
        let reason = match text.ends_with(UNSECURED) {
            true => "this handler accepts unsigned tokens, which anyone can create",
            false => "Java classes cannot be loaded",
        };
        let remedy =
            "remove it: the built-in validator checks the signature, issuer and audience of tokens";
        Err(StartupProblem::new(&name, Some(text), reason, remedy))
    }

    /// The options for TLS in the line of JAAS, which may be missing.
    fn trust(&self) -> Result<Vec<(String, String)>, StartupProblem> {
        let Some((name, text)) = self.find(JAAS) else {
            return Ok(Vec::new());
        };
        let is_own = name.contains(".oauthbearer.");
        let remedy =
            format!("write org.apache.kafka.common.security.oauthbearer.{MODULE} required;");
        // The value may have passwords.
        let wrong =
            |reason: String| StartupProblem::new(&name, Some("[hidden]"), reason, remedy.clone());
        let jaas = match JaasEntry::parse(text) {
            Ok(jaas) if jaas.module() == MODULE => jaas,
            // It is that of another mechanism.
            _ if !is_own => return Ok(Vec::new()),
            Ok(jaas) => {
                let reason = format!("{} is not the login module for OAUTHBEARER", jaas.module());
                return Err(wrong(reason));
            }
            Err(error) => return Err(wrong(error.to_string())),
        };
        let options = jaas.options_after("ssl.");
        let options = options.map(|(name, value)| (format!("ssl.{name}"), value.to_owned()));
        Ok(options.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMPLETE: &str = "sasl.oauthbearer.jwks.endpoint.url=https://id.example.com/keys\n\
                            sasl.oauthbearer.expected.issuer=https://id.example.com\n\
                            sasl.oauthbearer.expected.audience=kafka, raudal\n";

    fn read(text: &str) -> Result<OAuthBearerConfig, StartupProblem> {
        OAuthBearerConfig::read(&Properties::parse(text).expect("a properties file"), "OUT")
    }

    #[test]
    fn a_listener_goes_before_all_others_and_kafkas_lines_are_taken_as_they_are() {
        let tokens = read(COMPLETE).expect("valid");
        assert_eq!(tokens.expected.audience, ["kafka", "raudal"]);
        assert_eq!(tokens.expected.user_claim, "sub");
        assert_eq!(tokens.expected.skew, Duration::from_secs(30));
        assert_eq!(tokens.refresh, Duration::from_hours(1));
        let own = read(&format!(
            "{COMPLETE}listener.name.out.oauthbearer.sasl.oauthbearer.expected.audience=own\n\
             listener.name.out.sasl.oauthbearer.expected.audience=other\n\
             listener.name.out.sasl.oauthbearer.sub.claim.name=email\n\
             listener.name.out.sasl.oauthbearer.jwks.endpoint.retry.backoff.ms=-1\n\
             listener.name.out.oauthbearer.sasl.server.callback.handler.class=\
             org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler\n\
             listener.name.out.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.\
             OAuthBearerLoginModule required ssl.truststore.location=\"/ca.pem\" unsecuredLoginStringClaim_sub=\"x\";"
        ));
        let own = own.expect("valid");
        assert_eq!(own.expected.audience, ["own"]);
        assert_eq!(own.expected.user_claim, "email");
        assert_eq!(own.backoff, Duration::from_millis(100));
        let trusted = ("ssl.truststore.location".to_owned(), "/ca.pem".to_owned());
        assert_eq!(own.trust, [trusted]);
    }

    #[test]
    fn a_public_issuer_needs_allowed_users_or_an_authorizer() {
        let google = format!("{ISSUER}=https://accounts.google.com");
        let entra = format!("{KEYS_URL}=https://login.microsoftonline.com/common/discovery/keys");
        for (lines, is_public) in [
            (format!("{google}\n{ALLOWED_USERS}=.*@a[.]com"), false),
            (google, true),
            (format!("{entra}\n{ISSUER}=\n{ANY_ISSUER}=true"), true),
            (entra, false),
        ] {
            let config = read(&format!("{COMPLETE}{lines}")).unwrap();
            let check = |has_authorizer| config.check_public_accounts("OUT", has_authorizer);
            assert_eq!(check(false).is_err(), is_public, "{lines}");
            assert_eq!(check(true).unwrap().is_some(), is_public, "{lines}");
        }
        let unknown = read(&format!("{COMPLETE}{ISSUER}=\n{ANY_ISSUER}=true")).unwrap();
        let warning = unknown.check_public_accounts("OUT", false);
        assert!(warning.unwrap().is_some());
        assert!(read(&format!("{COMPLETE}{ALLOWED_USERS}=*@a.com")).is_err());
    }

    #[test]
    fn the_groups_claim_is_optional_and_is_not_a_json_path() {
        let claim = |text: &str| {
            read(&format!(
                "{COMPLETE}listener.name.out.{GROUPS_CLAIM}={text}"
            ))
            .ok()
            .map(|config| config.expected.groups_claim)
        };
        assert_eq!(claim(""), Some(None));
        assert_eq!(claim("a.b "), Some(Some("a.b".to_owned())));
        for text in ["$.groups", "a[*]", "'a'", "a,b", ".a", "a # note"] {
            assert_eq!(claim(text), None, "{text}");
        }
    }

    #[test]
    fn half_a_configuration_is_refused_and_names_the_key() {
        for left_out in COMPLETE.lines() {
            let (key, _) = left_out.split_once('=').expect("a pair");
            let half = COMPLETE.replace(left_out, "");
            let problem = read(&half).expect_err(key);
            assert!(problem.value.is_none() && problem.key == key, "{problem}");
            let allowed = key.replace("expected", "allow.unverified");
            let open = read(&format!("{half}\n{allowed}=true"));
            assert_eq!(open.is_ok(), allowed != key, "{open:?}");
        }
    }

    #[test]
    fn what_would_let_strangers_in_is_refused() {
        for (line, reason) in [
            (
                "sasl.oauthbearer.jwks.endpoint.url=https://a:s3cret@id.example.com/",
                "must not contain a user name",
            ),
            (
                "listener.name.out.oauthbearer.sasl.server.callback.handler.class=com.example.Mine",
                "cannot be loaded",
            ),
            (
                "sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.internals.unsecured.\
                 OAuthBearerUnsecuredValidatorCallbackHandler",
                "accepts unsigned tokens",
            ),
            (
                "sasl.oauthbearer.jwt.validator.class=com.example.Mine",
                "cannot be loaded",
            ),
            (
                "listener.name.out.sasl.oauthbearer.clock.skew.seconds=1m",
                "Not a number",
            ),
            (
                "listener.name.out.oauthbearer.sasl.jaas.config=PlainLoginModule required user_a=s3cret;",
                "not the login module",
            ),
        ] {
            let problem = read(&format!("{COMPLETE}{line}"))
                .expect_err(line)
                .to_string();
            assert!(
                problem.contains(reason) && !problem.contains("s3cret"),
                "{problem}"
            );
        }
    }
}
