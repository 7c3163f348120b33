//! The SCRAM credential that a server stores instead of a password.

use std::fmt;

use hmac::{EagerHash, Hmac, KeyInit as _, Mac as _};
use sha2::{Digest, Sha256, Sha512};
use subtle::ConstantTimeEq as _;

use crate::sasl::Hash;

/// The fewest iterations that Kafka accepts.
pub const ITERATIONS_MIN: u32 = 4096;
/// The most iterations that Kafka accepts.
pub const ITERATIONS_MAX: u32 = 16384;

/// The keys that are derived from a password. They are not enough to authenticate as the user.
#[derive(Clone, PartialEq, Eq)]
pub struct StoredScramCredential {
    /// The random salt of the key derivation.
    pub salt: Vec<u8>,
    /// The iteration count of the key derivation.
    pub iterations: u32,
    /// The key with which the server verifies a client's proof.
    pub stored_key: Vec<u8>,
    /// The key with which the server proves that it has the credential.
    pub server_key: Vec<u8>,
}

impl StoredScramCredential {
    /// The keys of a password.
    #[must_use]
    pub fn new(hash: Hash, password: &str, salt: Vec<u8>, iterations: u32) -> Self {
        let salted_password = hash.salted_password(password, &salt, iterations);
        Self::of_salted_password(hash, &salted_password, salt, iterations)
    }

    /// The keys of a password that was salted and hashed already, as clients send it for a new user.
    #[must_use]
    pub fn of_salted_password(
        hash: Hash,
        salted_password: &[u8],
        salt: Vec<u8>,
        iterations: u32,
    ) -> Self {
        let client_key = hash.client_key(salted_password);
        Self {
            salt,
            iterations,
            stored_key: hash.digest(&client_key),
            server_key: hash.hmac(salted_password, b"Server Key"),
        }
    }

    /// Keys that no password has, for a user that does not exist: their login goes on and fails as with a wrong
    /// password. The same user has the same salt as long as `secret` stays.
    #[must_use]
    pub fn decoy(hash: Hash, user: &str, secret: &[u8]) -> Self {
        let seed = hash.hmac(secret, user.as_bytes());
        let stored_key = hash.hmac(secret, &seed);
        Self {
            salt: salt(&seed),
            iterations: ITERATIONS_MIN,
            server_key: stored_key.clone(),
            stored_key,
        }
    }

    /// Whether these keys are those of that password.
    #[must_use]
    pub fn is_of(&self, hash: Hash, password: &str) -> bool {
        let other = Self::new(hash, password, self.salt.clone(), self.iterations);
        other.stored_key.ct_eq(&self.stored_key).into()
    }
}

/// A salt like those of Kafka's tools: 26 digits and lower-case letters. All salts look alike, so that none tells who made
/// it. The seed has as many bytes at least.
#[must_use]
pub fn salt(seed: &[u8]) -> Vec<u8> {
    const LETTERS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
    let letters = seed
        .iter()
        .map(|byte| LETTERS[usize::from(*byte) % LETTERS.len()]);
    letters.take(SALT_BYTES).collect()
}

const SALT_BYTES: usize = 26;

/// Prints no keys.
impl fmt::Debug for StoredScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credential({} iterations)", self.iterations)
    }
}

impl Hash {
    /// The slow part, which makes guessing passwords expensive.
    #[must_use]
    pub fn salted_password(self, password: &str, salt: &[u8], iterations: u32) -> Vec<u8> {
        let password = password.as_bytes();
        match self {
            Self::Sha256 => {
                pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password, salt, iterations).to_vec()
            }
            Self::Sha512 => {
                pbkdf2::pbkdf2_hmac_array::<Sha512, 64>(password, salt, iterations).to_vec()
            }
        }
    }

    pub(super) fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }

    pub(super) fn digest(self, text: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(text).to_vec(),
            Self::Sha512 => Sha512::digest(text).to_vec(),
        }
    }

    pub(crate) fn hmac(self, key: &[u8], text: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => hmac_of::<Sha256>(key, text),
            Self::Sha512 => hmac_of::<Sha512>(key, text),
        }
    }
}

fn hmac_of<D: EagerHash>(key: &[u8], text: &[u8]) -> Vec<u8> {
    let hmac = Hmac::<D>::new_from_slice(key).expect("a key of any length is valid");
    hmac.chain_update(text).finalize().into_bytes().to_vec()
}
