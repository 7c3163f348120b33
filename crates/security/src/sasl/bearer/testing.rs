//! An identity provider for tests.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair,
    RsaPublicKeyComponents,
};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

/// Takes long to make, so that there is one for all tests.
const RSA: &[u8] = include_bytes!("testing/rsa.der");

pub(super) enum Provider {
    Rsa(RsaKeyPair),
    Curve(EcdsaKeyPair),
}

impl Provider {
    pub(super) fn rsa() -> Self {
        Self::Rsa(RsaKeyPair::from_der(RSA).expect("a key"))
    }

    pub(super) fn curve() -> Self {
        let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let key = EcdsaKeyPair::generate_pkcs8(algorithm, &random).expect("a key");
        let key = EcdsaKeyPair::from_pkcs8(algorithm, key.as_ref());
        Self::Curve(key.expect("a key"))
    }

    pub(super) const fn algorithm(&self) -> &'static str {
        match self {
            Self::Rsa(_) => "RS256",
            Self::Curve(_) => "ES256",
        }
    }

    /// The public key, under that name.
    pub(super) fn key(&self, id: &str) -> Value {
        match self {
            Self::Rsa(key) => {
                let public: RsaPublicKeyComponents<Vec<u8>> = key.public_key().into();
                // Some providers write a zero in front.
                let n = [&[0], &public.n[..]].concat();
                json!({"kty": "RSA", "kid": id, "use": "sig", "n": encode(&n), "e": encode(&public.e)})
            }
            Self::Curve(key) => {
                let (x, y) = key.public_key().as_ref()[1..].split_at(32);
                json!({"kty": "EC", "crv": "P-256", "kid": id, "x": encode(x), "y": encode(y)})
            }
        }
    }

    /// A token with this first part.
    pub(super) fn sign_as(&self, header: &Value, claims: &Value) -> String {
        let text = unsigned(header, claims);
        let random = SystemRandom::new();
        let signature = match self {
            Self::Rsa(key) => {
                let mut signature = vec![0; key.public_modulus_len()];
                key.sign(&RSA_PKCS1_SHA256, &random, text.as_bytes(), &mut signature)
                    .expect("signed");
                signature
            }
            Self::Curve(key) => {
                let signature = key.sign(&random, text.as_bytes()).expect("signed");
                signature.as_ref().to_vec()
            }
        };
        format!("{text}.{}", encode(&signature))
    }

    /// A token that is signed with the key of that name.
    pub(super) fn sign(&self, id: &str, claims: &Value) -> String {
        self.sign_as(&json!({"alg": self.algorithm(), "kid": id}), claims)
    }
}

/// The first two parts of a token.
pub(super) fn unsigned(header: &Value, claims: &Value) -> String {
    let [header, claims] = [header, claims].map(|part| encode(part.to_string().as_bytes()));
    format!("{header}.{claims}")
}

pub(super) fn encode(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}
