//! Decrypts a PKCS#8 key under each password-based scheme that Java opens.
//!
//! The crate `pkcs8` has PBES2. For the older schemes this module chooses the key derivation and the cipher.

use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{
    BlockCipherDecrypt, BlockModeDecrypt as _, InnerIvInit as _, KeyInit, StreamCipher as _,
};
use des::{Des, TdesEde3};
use md5::{Digest as _, Md5};
use pkcs8::der::Decode as _;
use pkcs8::{EncryptedPrivateKeyInfoRef, PrivateKeyInfoRef};
use pkcs12::kdf::{Pkcs12KeyType, derive_key_utf8};
use pkcs12::pbe_params::{EncryptedPrivateKeyInfo, Pkcs12PbeParams};
use rc2::Rc2;
use rc4::Rc4;
use sha1::Sha1;

/// Java's limit is five times as high; tools write a few thousand.
const ITERATIONS_MAX: i32 = 1_000_000;
const PBES2: &str = "1.2.840.113549.1.5.13";
const MD5_DES: &str = "1.2.840.113549.1.5.3";
/// The schemes of PKCS#12 are numbered below this.
const PKCS12_SCHEMES: &str = "1.2.840.113549.1.12.1.";
const BLOCK_BYTES: usize = 8;

/// The error completes a sentence that begins with the key's place.
pub(super) fn decrypt(der: &[u8], password: &str) -> Result<Vec<u8>, String> {
    const REMEDY: &str = "`openssl pkey -in KEY -out NEW` decrypts it";
    let info = EncryptedPrivateKeyInfo::from_der(der);
    let info = info.map_err(|error| format!("has a damaged encrypted key ({error})"))?;
    let (scheme, data) = (
        info.encryption_algorithm.oid.to_string(),
        info.encrypted_data.as_bytes(),
    );
    let unsupported =
        || format!("has a key with an unsupported encryption scheme ({scheme}); {REMEDY}");
    let key = if scheme == PBES2 {
        let key = EncryptedPrivateKeyInfoRef::try_from(der).map_err(|_error| unsupported())?;
        key.decrypt(password)
            .ok()
            .map(|key| key.as_bytes().to_vec())
    } else {
        let parameters = info.encryption_algorithm.parameters.as_ref();
        let parameters = parameters.and_then(|any| any.decode_as::<Pkcs12PbeParams>().ok());
        let parameters =
            parameters.filter(|found| (1..=ITERATIONS_MAX).contains(&found.iterations));
        let (parameters, cipher) = parameters
            .zip(LegacyCipher::of(&scheme))
            .ok_or_else(unsupported)?;
        cipher.decrypt(&parameters, password, data)
    };
    // A wrong password may yield bytes with valid padding, and a stream cipher has none.
    let key = key.filter(|key| PrivateKeyInfoRef::from_der(key).is_ok());
    key.ok_or_else(|| {
        format!(
            "has an encrypted key that ssl.key.password does not decrypt; with the correct \
             password, {REMEDY}"
        )
    })
}

/// The cipher of a scheme from before PBES2, with the length of its key in bytes.
#[derive(Clone, Copy)]
enum LegacyCipher {
    Des,
    TripleDes,
    Rc2(usize),
    Rc4(usize),
}

impl LegacyCipher {
    fn of(scheme: &str) -> Option<Self> {
        match scheme.strip_prefix(PKCS12_SCHEMES) {
            Some("1") => Some(Self::Rc4(16)),
            Some("2") => Some(Self::Rc4(5)),
            Some("3") => Some(Self::TripleDes),
            Some("5") => Some(Self::Rc2(16)),
            Some("6") => Some(Self::Rc2(5)),
            _ => (scheme == MD5_DES).then_some(Self::Des),
        }
    }

    fn decrypt(self, parameters: &Pkcs12PbeParams, password: &str, data: &[u8]) -> Option<Vec<u8>> {
        let (salt, iterations) = (parameters.salt.as_bytes(), parameters.iterations);
        let derive = |purpose, length| {
            derive_key_utf8::<Sha1>(password, salt, purpose, iterations, length).ok()
        };
        let key = |length| derive(Pkcs12KeyType::EncryptionKey, length);
        let iv = || derive(Pkcs12KeyType::Iv, BLOCK_BYTES);
        match self {
            Self::Des => {
                // PBKDF1 of RFC 8018, section 5.1.
                let first = Md5::new_with_prefix(password).chain_update(salt).finalize();
                let derived = (1..iterations).fold(first, |digest, _| Md5::digest(digest));
                let (key, iv) = derived.split_at(BLOCK_BYTES);
                decrypt_cbc::<Des>(key, iv, data)
            }
            Self::TripleDes => decrypt_cbc::<TdesEde3>(&key(24)?, &iv()?, data),
            Self::Rc2(length) => decrypt_cbc::<Rc2>(&key(length)?, &iv()?, data),
            Self::Rc4(length) => {
                let mut plain = data.to_vec();
                Rc4::new_from_slice(&key(length)?)
                    .ok()?
                    .apply_keystream(&mut plain);
                Some(plain)
            }
        }
    }
}

fn decrypt_cbc<C: KeyInit + BlockCipherDecrypt>(
    key: &[u8],
    iv: &[u8],
    data: &[u8],
) -> Option<Vec<u8>> {
    let cipher = C::new_from_slice(key).ok()?;
    let mode = cbc::Decryptor::inner_iv_slice_init(cipher, iv).ok()?;
    mode.decrypt_padded_vec::<Pkcs7>(data).ok()
}
