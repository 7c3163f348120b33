//! The sources from which a client gets its OAUTHBEARER token.

use std::fmt;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use http::{Request, StatusCode, Uri};
use parking_lot::Mutex;
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use security::sasl::bearer::OAuthEndpoint;
use serde::Deserialize;
use tokio::time::{Instant, timeout};

use super::{Error, RemoteDocument};

/// After this part of a token's life the client asks for another one, so that a login does not fail because of a clock.
const PART_USED: f32 = 0.8;
/// How long a login waits for another token while the old one is still good.
const RENEWAL_MAX: Duration = Duration::from_secs(1);
/// After a failure, the old one is used for so long without a question.
const RENEWAL_PAUSE: Duration = Duration::from_secs(5);

/// The parameters of a token request with the `client_credentials` grant (RFC 6749).
#[derive(Clone, PartialEq, Eq)]
pub struct ClientCredentialsGrant {
    /// The client's id at the identity provider.
    pub client_id: String,
    /// The client's secret at the identity provider.
    pub client_secret: String,
    /// The scope that is requested for the token.
    pub scope: Option<String>,
    /// `sasl.oauthbearer.header.urlencode`. Without it, the three values are sent as they are, and may be encoded already.
    pub url_encodes: bool,
}

impl ClientCredentialsGrant {
    /// The credentials for basic authentication, and the request's body.
    fn encode(&self) -> (String, String) {
        const FORM: &AsciiSet = &NON_ALPHANUMERIC
            .remove(b'*')
            .remove(b'-')
            .remove(b'.')
            .remove(b'_');
        const NOT_GRAPHIC: &AsciiSet = &CONTROLS.add(b' ');
        let encoded = |text: &str| {
            if self.url_encodes {
                utf8_percent_encode(text, FORM)
                    .to_string()
                    .replace("%20", "+")
            } else {
                text.to_owned()
            }
        };
        let mut body = "grant_type=client_credentials".to_owned();
        if let Some(scope) = &self.scope {
            body += "&scope=";
            body.extend(utf8_percent_encode(&encoded(scope), NOT_GRAPHIC));
        }
        let (id, secret) = (encoded(&self.client_id), encoded(&self.client_secret));
        (format!("{id}:{secret}"), body)
    }
}

/// A file or a VM's metadata server, which is read for each login, or an identity provider's token endpoint.
#[derive(Debug)]
pub struct TokenSource {
    remote: RemoteDocument,
    grant: Option<ClientCredentialsGrant>,
    kept: Mutex<Option<Kept>>,
}

/// A token that can be used again.
#[derive(Clone)]
struct Kept {
    token: String,
    /// When the client asks for another one.
    renew_at: Instant,
    /// Until then it is used if there is no other one.
    ends_at: Instant,
}

impl TokenSource {
    /// A source of tokens. Only a token endpoint needs a grant.
    #[must_use]
    pub const fn new(remote: RemoteDocument, grant: Option<ClientCredentialsGrant>) -> Self {
        let kept = Mutex::new(None);
        Self {
            remote,
            grant,
            kept,
        }
    }

    /// A token that is valid now.
    ///
    /// # Errors
    /// [`Error::NoToken`].
    pub async fn token(&self) -> Result<String, Error> {
        let kept = self.kept.lock().clone();
        if let Some(kept) = kept.as_ref().filter(|kept| Instant::now() < kept.renew_at) {
            return Ok(kept.token.clone());
        }
        match (self.remote.location(), &self.grant) {
            (OAuthEndpoint::Web(uri), Some(grant)) => {
                let Some(kept) = kept.filter(|kept| Instant::now() < kept.ends_at) else {
                    return self.ask(uri, grant).await;
                };
                // Logins do not wait long for a better token, and the next ones not at all.
                let asked = timeout(RENEWAL_MAX, self.ask(uri, grant)).await;
                if let Ok(Ok(token)) = asked {
                    return Ok(token);
                }
                // Another login may have got a new one meanwhile, or heard that this one is refused.
                if let Some(kept) = &mut *self.kept.lock() {
                    kept.renew_at = kept.renew_at.max(Instant::now() + RENEWAL_PAUSE);
                }
                Ok(kept.token)
            }
            _ => {
                let text = self.remote.read().await;
                let text = text.map_err(|reason| self.failed(reason, false))?;
                let token = String::from_utf8_lossy(&text);
                // The file may be written just now.
                self.checked(&token, false)
            }
        }
    }

    /// Gets another token for the next login: this one was refused.
    pub fn forget(&self) {
        *self.kept.lock() = None;
    }

    async fn ask(&self, uri: &Uri, grant: &ClientCredentialsGrant) -> Result<String, Error> {
        #[derive(Deserialize)]
        struct Granted {
            access_token: String,
            /// A number of seconds, which some servers write as a text.
            expires_in: Option<serde_json::Value>,
        }
        #[derive(Deserialize)]
        struct Denied {
            error: String,
        }
        let (secret, form) = grant.encode();
        let secret = HeaderValue::from_str(&format!("Basic {}", STANDARD.encode(secret)));
        let mut secret = secret.map_err(|error| self.failed(error.to_string(), true))?;
        secret.set_sensitive(true);
        let request = Request::post(uri)
            .header(AUTHORIZATION, secret)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let asked = Instant::now();
        let response = self.remote.endpoint(uri).send(request, form.into()).await;
        let response = response.map_err(|reason| self.failed(reason, false))?;
        let (response, body) = response.into_parts();
        if response.status != StatusCode::OK {
            let denied: Option<Denied> = serde_json::from_slice(&body).ok();
            let why = denied.map_or_else(String::new, |it| format!(": {}", shown(&it.error)));
            let reason = format!("the server responded with {}{why}", response.status);
            let passes = [StatusCode::REQUEST_TIMEOUT, StatusCode::TOO_MANY_REQUESTS];
            let is_final = response.status.is_client_error() && !passes.contains(&response.status);
            return Err(self.failed(reason, is_final));
        }
        let granted: Result<Granted, _> = serde_json::from_slice(&body);
        let granted = granted
            .map_err(|_error| self.failed("the response has no access_token".to_owned(), true))?;
        let token = self.checked(&granted.access_token, true)?;
        let life = granted.expires_in.and_then(|it| match it {
            serde_json::Value::String(text) => text.trim().parse().ok(),
            other => u32::try_from(other.as_u64()?).ok(),
        });
        if let Some(seconds) = life {
            let life = Duration::from_secs(seconds.into());
            *self.kept.lock() = Some(Kept {
                token: token.clone(),
                renew_at: asked + life.mul_f32(PART_USED),
                ends_at: asked + life,
            });
        }
        Ok(token)
    }

    /// The token without what editors leave around it.
    fn checked(&self, text: &str, is_final: bool) -> Result<String, Error> {
        let token = text.trim_start_matches('\u{feff}').trim();
        let is_one = !token.is_empty() && token.chars().all(|c| c.is_ascii_graphic());
        match is_one {
            true => Ok(token.to_owned()),
            false => Err(self.failed("expected exactly one token".to_owned(), is_final)),
        }
    }

    fn failed(&self, reason: String, is_final: bool) -> Error {
        Error::NoToken {
            from: self.remote.location().to_string(),
            reason,
            is_final,
        }
    }
}

/// An error's name, without what could disturb a terminal.
fn shown(name: &str) -> String {
    name.chars().filter(|c| !c.is_control()).take(60).collect()
}

/// Prints no secret.
impl fmt::Debug for ClientCredentialsGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientCredentialsGrant")
            .field("client_id", &self.client_id)
            .field("scope", &self.scope)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Kept {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Kept")
            .field("ends_at", &self.ends_at)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grant_is_url_encoded_only_on_request() {
        for (url_encodes, credentials, scope) in [
            (false, "a-b:c+d %ñ", "x%20y%20z"),
            (true, "a-b:c%2Bd+%25%C3%B1", "x%2520y+z"),
        ] {
            let grant = ClientCredentialsGrant {
                client_id: "a-b".to_owned(),
                client_secret: "c+d %ñ".to_owned(),
                scope: Some("x%20y z".to_owned()),
                url_encodes,
            };
            let body = format!("grant_type=client_credentials&scope={scope}");
            assert_eq!(grant.encode(), (credentials.to_owned(), body));
        }
    }
}
