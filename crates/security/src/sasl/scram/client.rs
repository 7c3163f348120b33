//! The client side of SCRAM.

use subtle::ConstantTimeEq as _;

use super::ITERATIONS_MIN;
use super::messages::{ServerFirstMessage, TOKEN, decode, encode, escape, text};
use super::server::xor;
use crate::sasl::{Hash, SaslError};

/// More iterations than this would keep a client busy for a second, so a server that asks for them is refused.
const ITERATIONS_MAX: u32 = 1_000_000;
/// The header of a client that cannot bind a login to its connection.
const HEADER: &str = "n,,";

/// A client that has sent its first message and waits for the server's.
pub(crate) struct ScramClientFirst {
    hash: Hash,
    password: String,
    nonce: String,
    bare: String,
}

impl ScramClientFirst {
    /// Begins a login. The nonce is random, and has no comma.
    pub(crate) fn new(hash: Hash, user: &str, password: &str, nonce: &str) -> (Self, Vec<u8>) {
        let bare = format!("n={},r={nonce}", escape(user));
        Self::begin(hash, password, nonce, bare)
    }

    /// As [`ScramClientFirst::new`], with the delegation token of that id.
    pub(crate) fn with_token(hash: Hash, id: &str, password: &str, nonce: &str) -> (Self, Vec<u8>) {
        let bare = format!("n={},r={nonce},{TOKEN}", escape(id));
        Self::begin(hash, password, nonce, bare)
    }

    fn begin(hash: Hash, password: &str, nonce: &str, bare: String) -> (Self, Vec<u8>) {
        let message = format!("{HEADER}{bare}").into_bytes();
        let state = Self {
            hash,
            password: password.to_owned(),
            nonce: nonce.to_owned(),
            bare,
        };
        (state, message)
    }

    /// Proves the password.
    pub(crate) fn answer(self, message: &[u8]) -> Result<(ScramClientFinal, Vec<u8>), SaslError> {
        let challenge = ServerFirstMessage::read(message)?;
        let own = challenge.nonce.strip_prefix(&*self.nonce);
        if own.is_none_or(str::is_empty) {
            return Err(SaslError::Malformed(
                "SCRAM: the server's nonce does not match the client's",
            ));
        }
        // With fewer, an impostor could guess the password from the proof.
        if !(ITERATIONS_MIN..=ITERATIONS_MAX).contains(&challenge.iterations) {
            return Err(SaslError::Malformed(
                "SCRAM: the server's iteration count is outside the allowed range",
            ));
        }
        let hash = self.hash;
        let salted = hash.salted_password(&self.password, &challenge.salt, challenge.iterations);
        let client_key = hash.client_key(&salted);
        let header = encode(HEADER.as_bytes());
        let without_proof = format!("c={header},r={}", challenge.nonce);
        let exchanged = format!("{},{},{without_proof}", self.bare, challenge.text);
        let signature = hash.hmac(&hash.digest(&client_key), exchanged.as_bytes());
        let proof = encode(&xor(&client_key, &signature));
        let server_key = hash.hmac(&salted, b"Server Key");
        let state = ScramClientFinal {
            expected: hash.hmac(&server_key, exchanged.as_bytes()),
        };
        Ok((state, format!("{without_proof},p={proof}").into_bytes()))
    }
}

/// A client that has sent its proof and waits for the server's signature.
pub(crate) struct ScramClientFinal {
    expected: Vec<u8>,
}

impl ScramClientFinal {
    /// Checks that the server knows the user, too.
    pub(crate) fn check(&self, message: &[u8]) -> Result<(), SaslError> {
        let text = text(message)?;
        if text.starts_with("e=") {
            return Err(SaslError::Invalid);
        }
        let signature = text.strip_prefix("v=");
        // Extensions may follow.
        let signature = signature.and_then(|it| decode(it.split(',').next()?));
        let signature = signature.ok_or(SaslError::Malformed(
            "SCRAM: the server's final message is malformed",
        ))?;
        match bool::from(signature.ct_eq(&self.expected)) {
            true => Ok(()),
            false => Err(SaslError::Impostor),
        }
    }
}
