//! Parses a client's OAUTHBEARER settings: the keys of Java and librdkafka, and the options of `OAuthBearerLoginModule`.

use net::login::{ClientCredentialsGrant, RemoteDocument, TokenSource};
use security::jaas::JaasEntry;
use security::sasl::bearer::{OAuthEndpoint, SaslExtensions};

use crate::login::JAAS;
use crate::security::{Security, java_tls_setting};

const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT_ID: &str = "sasl.oauthbearer.client.credentials.client.id";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
const SCOPE: &str = "sasl.oauthbearer.scope";
const URL_ENCODE: &str = "sasl.oauthbearer.header.urlencode";
const EXTENSIONS: &str = "sasl.oauthbearer.extensions";
const CA_LOCATION: &str = "https.ca.location";
const CA_PEM: &str = "https.ca.pem";

const MODULE: &str = "OAuthBearerLoginModule";
const EXTENSION_PREFIX: &str = "extension_";
/// The prefix of the options for Kafka's unsigned tokens, which a client with a token endpoint does not use.
const UNSECURED_PREFIX: &str = "unsecured";
const APPLIED_OPTIONS: [&str; 3] = ["clientId", "clientSecret", "scope"];
/// Options that change neither the token nor whom the client trusts.
const INERT_OPTIONS: [&str; 7] = [
    "debug",
    "serviceName",
    "ssl.keymanager.algorithm",
    "ssl.protocol",
    "ssl.provider",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
];

/// As in Java, a key takes precedence over the JAAS option with the same meaning.
pub(crate) struct OAuthLoginSettings<'a> {
    /// The client's keys, of which the last with a name counts.
    pub(crate) values: &'a [(&'static str, String)],
    pub(crate) jaas: Option<&'a JaasEntry>,
}

impl OAuthLoginSettings<'_> {
    /// The name under which a value is stored, if the key is about OAUTHBEARER.
    pub(crate) fn key(name: &str) -> Option<&'static str> {
        match name {
            CLIENT_ID | "sasl.oauthbearer.client.id" => Some(CLIENT_ID),
            CLIENT_SECRET | "sasl.oauthbearer.client.secret" => Some(CLIENT_SECRET),
            _ => [
                TOKEN_URL,
                SCOPE,
                URL_ENCODE,
                EXTENSIONS,
                CA_LOCATION,
                CA_PEM,
            ]
            .into_iter()
            .find(|key| *key == name),
        }
    }

    /// Where the client gets its tokens.
    pub(crate) fn token_source(&self, allowed_urls: &str) -> Result<TokenSource, String> {
        self.check_options()?;
        let url = self.value(TOKEN_URL).ok_or_else(|| {
            format!(
                "{TOKEN_URL} is missing: set it to the URL of the OAuth token endpoint, or to a \
                 file that contains a token, such as file:/run/token"
            )
        })?;
        let location =
            OAuthEndpoint::parse_any(url).map_err(|error| format!("{TOKEN_URL}: {error}"))?;
        location
            .check_allowed(allowed_urls)
            .map_err(|reason| format!("{TOKEN_URL}: {reason}"))?;
        let needs_grant =
            matches!(location, OAuthEndpoint::Web(_)) && !location.is_service_account();
        let grant = needs_grant.then(|| self.grant()).transpose()?;
        let remote = RemoteDocument::new(location, &self.trust());
        let remote = remote.map_err(|error| format!("{JAAS}: {error}"))?;
        Ok(TokenSource::new(remote, grant))
    }

    /// The extensions of the JAAS options, and of librdkafka's list.
    pub(crate) fn extensions(&self) -> Result<SaslExtensions, String> {
        let mut extensions = SaslExtensions::default();
        for (name, value) in self.options_after(EXTENSION_PREFIX) {
            let invalid = |reason| {
                format!("{JAAS}: the option {EXTENSION_PREFIX}{name} is invalid: {reason}")
            };
            extensions.insert(name, value).map_err(invalid)?;
        }
        let pairs = split_list(self.value(EXTENSIONS).unwrap_or_default());
        for pair in pairs
            .iter()
            .map(|pair| pair.trim())
            .filter(|pair| !pair.is_empty())
        {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let invalid = |reason| format!("{EXTENSIONS}: {name} is invalid: {reason}");
            extensions.insert(name, value).map_err(invalid)?;
        }
        Ok(extensions)
    }

    /// Another module's options belong to another mechanism, for example in a profile that the command line overrides.
    fn check_options(&self) -> Result<(), String> {
        if self.jaas.is_none_or(|jaas| jaas.module() != MODULE) {
            return Ok(());
        }
        let is_supported = |name: &str| {
            APPLIED_OPTIONS.contains(&name)
                || INERT_OPTIONS.contains(&name)
                || name.starts_with(EXTENSION_PREFIX)
                || (name.starts_with("ssl.") && Security::KEYS.contains(&name))
                || (name.starts_with(UNSECURED_PREFIX) && self.value(TOKEN_URL).is_some())
        };
        let mut options = self.options_after("");
        let unsupported = options.find(|(name, value)| !value.is_empty() && !is_supported(name));
        unsupported.map_or(Ok(()), |(name, _)| {
            Err(format!(
                "{JAAS}: the option {name} is not supported; tokens come from {TOKEN_URL}, and the \
                 options are {}, {EXTENSION_PREFIX}NAME and those of the endpoint's TLS",
                APPLIED_OPTIONS.join(", ")
            ))
        })
    }

    fn grant(&self) -> Result<ClientCredentialsGrant, String> {
        let given = |key, option| {
            let value = self
                .value(key)
                .or_else(|| not_blank(self.jaas?.option(option)?));
            value.map(str::to_owned)
        };
        let needed = |key, option| {
            given(key, option)
                .ok_or_else(|| format!("{key} is missing: set it, or {option} in {JAAS}"))
        };
        let url_encodes = self
            .value(URL_ENCODE)
            .unwrap_or("false")
            .to_ascii_lowercase();
        Ok(ClientCredentialsGrant {
            client_id: needed(CLIENT_ID, "clientId")?,
            client_secret: needed(CLIENT_SECRET, "clientSecret")?,
            scope: given(SCOPE, "scope"),
            url_encodes: url_encodes
                .parse()
                .map_err(|_error| format!("{URL_ENCODE} must be true or false"))?,
        })
    }

    /// The TLS settings for the token endpoint. The first with a name counts.
    fn trust(&self) -> Vec<(String, String)> {
        let keys = [(CA_LOCATION, "ssl.ca.location"), (CA_PEM, "ssl.ca.pem")].into_iter();
        let of_keys = keys.filter_map(|(key, name)| Some((name, self.value(key)?)));
        let of_options = self
            .options_after("")
            .filter(|(name, _)| name.starts_with("ssl."));
        let settings = of_keys.chain(of_options);
        settings
            .map(|(name, value)| java_tls_setting(name, value))
            .collect()
    }

    fn value(&self, key: &str) -> Option<&str> {
        let (_, value) = self.values.iter().rfind(|(name, _)| *name == key)?;
        not_blank(value)
    }

    fn options_after(&self, prefix: &'static str) -> impl Iterator<Item = (&str, &str)> {
        self.jaas
            .into_iter()
            .flat_map(move |jaas| jaas.options_after(prefix))
    }
}

fn not_blank(text: &str) -> Option<&str> {
    Some(text.trim()).filter(|text| !text.is_empty())
}

/// Splits at commas. As in librdkafka, a backslash makes the next character a part of the item.
fn split_list(text: &str) -> Vec<String> {
    let (mut items, mut item, mut characters) = (Vec::new(), String::new(), text.chars());
    while let Some(character) = characters.next() {
        match character {
            ',' => items.push(std::mem::take(&mut item)),
            '\\' => item.extend(characters.next()),
            _ => item.push(character),
        }
    }
    items.push(item);
    items
}

#[cfg(test)]
mod tests {
    use security::sasl::SaslClient;

    use super::*;
    use crate::login::{LoginCredential, SaslClientSettings};

    const URL: (&str, &str) = (TOKEN_URL, "https://id.example.com/token");
    const FILE: (&str, &str) = (TOKEN_URL, "file:/run/token");

    /// The token source as text, and the first message of a login with the token `t`.
    fn login(values: &[(&str, &str)], options: &str) -> Result<(String, String), String> {
        let mut settings = SaslClientSettings::default();
        settings.allowed_urls = "http://dev.test/token".to_owned();
        let line = format!("{MODULE} required {options};");
        for (key, value) in values
            .iter()
            .chain(&[("sasl.mechanism", "OAUTHBEARER"), (JAAS, &line)])
        {
            assert!(
                settings.set(key, value) && Security::KEYS.contains(key),
                "{key}"
            );
        }
        let LoginCredential::Token(source, extensions) = settings.proof()? else {
            panic!("no token source");
        };
        let (_, message) = SaslClient::bearer("t", &extensions);
        Ok((format!("{source:?}"), String::from_utf8(message).unwrap()))
    }

    #[test]
    fn a_token_comes_from_a_file_or_from_a_server_that_knows_the_client() {
        assert!(login(&[FILE], "").unwrap().0.contains("/run/token"));
        let options = "clientId=app clientSecret=hunter2 ssl.truststore.location=\"/ca.pem\" \
                       ssl.protocol=TLS unsecuredLoginStringClaim_sub=unused";
        let (java, _) = login(&[URL, (URL_ENCODE, "TRUE")], options).unwrap();
        assert!(java.contains("app") && java.contains("/ca.pem") && !java.contains("hunter2"));
        let id = ("sasl.oauthbearer.client.id", "own-id");
        let (keys, _) = login(&[URL, id, (CA_LOCATION, "/own.pem")], options).unwrap();
        assert!(
            keys.contains("own-id") && keys.contains("/own.pem"),
            "{keys}"
        );
        login(&[(TOKEN_URL, "http://dev.test/token")], options).unwrap();
    }

    #[test]
    fn the_extensions_of_java_and_of_librdkafka_are_sent() {
        let expected = "n,,\x01auth=Bearer t\x01cluster=lkc-1\x01pools=a,b\x01\x01";
        let options = "extension_cluster=\"lkc-1\" extension_pools=\"a,b\"";
        assert_eq!(login(&[FILE], options).unwrap().1, expected);
        let list = (EXTENSIONS, "cluster=lkc-1, pools=a\\,b,");
        assert_eq!(login(&[FILE, list], "").unwrap().1, expected);
    }

    #[test]
    fn what_is_missing_or_has_no_effect_is_named() {
        let client = "clientId=app clientSecret=x";
        for (values, options, name) in [
            (&[][..], "", TOKEN_URL),
            (&[URL], "", CLIENT_ID),
            (&[URL], "clientId=app", CLIENT_SECRET),
            (&[URL, (URL_ENCODE, "yes")], client, URL_ENCODE),
            (
                &[(TOKEN_URL, "http://id.test/token")],
                client,
                OAuthEndpoint::ALLOWED_URLS,
            ),
            (
                &[],
                "unsecuredLoginStringClaim_sub=ana",
                "unsecuredLoginStringClaim_sub",
            ),
            (&[FILE], "logicalCluster=a", "option logicalCluster"),
            (
                &[FILE],
                "ssl.engine.factory.class=a.B",
                "ssl.engine.factory.class",
            ),
            (&[FILE], "extension_auth=a", "extension_auth"),
            (&[FILE], "extension_pool_id=a", "extension_pool_id"),
            (&[FILE], "extension_a=\"b\\1c\"", "extension_a"),
            (&[FILE, (EXTENSIONS, "a=b,c")], "", EXTENSIONS),
        ] {
            let error = login(values, options).expect_err(name);
            assert!(error.contains(name), "{error}");
        }
    }
}
