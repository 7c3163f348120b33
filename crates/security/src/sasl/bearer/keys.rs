//! The public keys of an identity provider (JWKS, RFC 7517).

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey};
use serde::Deserialize;
use serde_json::Value;

use super::signatures;

/// More keys are not looked at: a token without the name of its key is tried with each.
const KEYS_MAX: usize = 100;

/// The signature keys that an identity provider published at one time.
#[derive(Clone, Default)]
pub struct JsonWebKeySet {
    keys: Vec<JsonWebKey>,
}

/// Why a document yields no usable key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JwksError {
    /// The document is not a JWKS.
    #[error("it is not a JSON Web Key Set (JWKS): expected {{\"keys\":[…]}}")]
    Foreign,
    /// All keys are for encryption, symmetric, or of an unknown type.
    #[error("it has no RSA, EC or Ed25519 public key for signatures")]
    NoneFits,
}

#[derive(Clone)]
pub(super) struct JsonWebKey {
    /// `kid`.
    pub(super) id: Option<String>,
    pub(super) algorithms: Vec<Algorithm>,
    pub(super) key: DecodingKey,
}

/// What counts of a key (RFC 7517, RFC 7518).
#[derive(Deserialize)]
struct Described {
    kty: String,
    kid: Option<String>,
    #[serde(rename = "use")]
    purpose: Option<String>,
    alg: Option<String>,
    crv: Option<String>,
    n: Option<String>,
    e: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

impl JsonWebKeySet {
    /// Reads a set of keys. Those that are not for signatures are passed over.
    ///
    /// # Errors
    /// No key is left.
    pub fn parse(text: &[u8]) -> Result<Self, JwksError> {
        #[derive(Deserialize)]
        struct Set {
            keys: Vec<Value>,
        }
        signatures::install();
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let set: Set = serde_json::from_slice(text).map_err(|_error| JwksError::Foreign)?;
        let described = set.keys.into_iter().take(KEYS_MAX);
        let described = described.filter_map(|key| serde_json::from_value(key).ok());
        let keys: Vec<JsonWebKey> = described.filter_map(JsonWebKey::read).collect();
        match keys.is_empty() {
            true => Err(JwksError::NoneFits),
            false => Ok(Self { keys }),
        }
    }

    /// Whether there is no key, as before the first set was read.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// The keys that a token with this name of a key may be signed with.
    pub(super) fn called<'a>(
        &'a self,
        id: Option<&'a str>,
    ) -> impl Iterator<Item = &'a JsonWebKey> {
        let is_meant = move |key: &&JsonWebKey| id.is_none() || key.id.as_deref() == id;
        self.keys.iter().filter(is_meant)
    }
}

impl JsonWebKey {
    fn read(described: Described) -> Option<Self> {
        if described.purpose.is_some_and(|purpose| purpose != "sig") {
            return None;
        }
        let (key, mut algorithms) = match (&*described.kty, described.crv.as_deref()) {
            ("RSA", _) => {
                let (n, e) = (number(&described.n?)?, number(&described.e?)?);
                let all = AlgorithmFamily::Rsa.algorithms().to_vec();
                (DecodingKey::from_rsa_raw_components(&n, &e), all)
            }
            ("EC", Some(curve @ ("P-256" | "P-384"))) => {
                let key = DecodingKey::from_ec_components(&described.x?, &described.y?).ok()?;
                let algorithm = match curve {
                    "P-256" => Algorithm::ES256,
                    _ => Algorithm::ES384,
                };
                (key, vec![algorithm])
            }
            ("OKP", Some("Ed25519")) => {
                let key = DecodingKey::from_ed_components(&described.x?).ok()?;
                (key, vec![Algorithm::EdDSA])
            }
            _ => return None,
        };
        if let Some(only) = described.alg {
            algorithms.retain(|algorithm| only.parse() == Ok(*algorithm));
        }
        (!algorithms.is_empty()).then_some(Self {
            id: described.kid,
            algorithms,
            key,
        })
    }
}

/// A number in base64, without the zeros that some write in front.
fn number(text: &str) -> Option<Vec<u8>> {
    let bytes = URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()?;
    let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
    bytes.get(zeros..).map(<[u8]>::to_vec)
}

impl fmt::Debug for JsonWebKeySet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids = self.keys.iter().map(|key| &key.id);
        f.debug_list().entries(ids).finish()
    }
}
