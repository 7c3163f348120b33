//! The server side of SCRAM.

use subtle::ConstantTimeEq as _;

use super::StoredScramCredential;
use super::messages::{ClientFinalMessage, ClientFirstMessage, encode};
use crate::sasl::{Hash, SaslError};

/// A server that waits for the client's first message.
#[derive(Debug)]
pub(crate) struct ScramServerFirst {
    pub(crate) hash: Hash,
    /// The server's random nonce. It is never reused, and contains no comma.
    pub(crate) nonce: String,
}

impl ScramServerFirst {
    /// Answers with the salt of a password: that of the user, or of the delegation token, of that name.
    pub(crate) fn answer(
        self,
        message: &[u8],
        credential: impl FnOnce(&str, bool) -> StoredScramCredential,
    ) -> Result<(ScramServerFinal, Vec<u8>), SaslError> {
        let first = ClientFirstMessage::read(message)?;
        let credential = credential(&first.user, first.is_token);
        let nonce = format!("{}{}", first.nonce, self.nonce);
        let (salt, iterations) = (encode(&credential.salt), credential.iterations);
        let answer = format!("r={nonce},s={salt},i={iterations}");
        let state = ScramServerFinal {
            hash: self.hash,
            exchanged: format!("{},{answer}", first.bare),
            header: first.header.as_bytes().to_vec(),
            user: first.user,
            nonce,
            credential,
        };
        Ok((state, answer.into_bytes()))
    }
}

/// A server that waits for the client's proof.
#[derive(Debug)]
pub(crate) struct ScramServerFinal {
    hash: Hash,
    user: String,
    nonce: String,
    header: Vec<u8>,
    /// The first messages of both ends.
    exchanged: String,
    credential: StoredScramCredential,
}

impl ScramServerFinal {
    /// Checks the proof. Returns the user, and the proof that this server knows them.
    pub(crate) fn answer(self, message: &[u8]) -> Result<(String, Vec<u8>), SaslError> {
        let last = ClientFinalMessage::read(message)?;
        if last.header != self.header || last.nonce != self.nonce {
            return Err(SaslError::Malformed(
                "SCRAM: the final message has an invalid nonce; librdkafka before 2.6.1 sends an \
                 invalid nonce and must be upgraded",
            ));
        }
        let exchanged = format!("{},{}", self.exchanged, last.without_proof);
        let hash = self.hash;
        let signature = hash.hmac(&self.credential.stored_key, exchanged.as_bytes());
        if last.proof.len() != signature.len() {
            return Err(SaslError::Invalid);
        }
        let client_key = xor(&last.proof, &signature);
        let is_right = hash.digest(&client_key).ct_eq(&self.credential.stored_key);
        if !bool::from(is_right) {
            return Err(SaslError::Invalid);
        }
        let own = hash.hmac(&self.credential.server_key, exchanged.as_bytes());
        Ok((self.user, format!("v={}", encode(&own)).into_bytes()))
    }
}

pub(super) fn xor(one: &[u8], other: &[u8]) -> Vec<u8> {
    one.iter()
        .zip(other)
        .map(|(one, other)| one ^ other)
        .collect()
}
