//! Reads Java's own keystore formats, JKS and JCEKS.
//!
//! The crate `jks` is not used: it allocates whatever a damaged length asks for, which would end a broker that reloads the
//! file, and it takes only Latin-1 passwords.

use bytes::Buf as _;
use rustls::pki_types::CertificateDer;
use sha1::{Digest as _, Sha1};
use x509_cert::der::asn1::OctetStringRef;
use x509_cert::der::{AnyRef, Decode as _};
use x509_cert::spki::{AlgorithmIdentifierRef, ObjectIdentifier};

const JKS: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const JCEKS: [u8; 4] = [0xce; 4];
const PRIVATE_KEY_TAG: u32 = 1;
const TRUSTED_CERT_TAG: u32 = 2;
const CHECKSUM_BYTES: usize = 20;
/// The checksum of a store covers this text between the password and the entries.
const CHECKSUM_PHRASE: &[u8] = b"Mighty Aphrodite";
/// The algorithm with which JKS protects a private key.
const KEY_PROTECTOR: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.4.1.42.2.17.1.1");

/// An entry of a store.
pub(super) struct JksEntry<'a> {
    /// `None` for a trusted certificate.
    pub(super) encrypted_key: Option<&'a [u8]>,
    pub(super) chain: Vec<CertificateDer<'static>>,
}

pub(super) fn is_jks(contents: &[u8]) -> bool {
    contents.starts_with(&JKS) || contents.starts_with(&JCEKS)
}

/// Whether the checksum is that of the contents with this password.
pub(super) fn is_intact(contents: &[u8], password: &str) -> bool {
    let Some((entries, checksum)) = contents.split_last_chunk::<CHECKSUM_BYTES>() else {
        return false;
    };
    let keyed = Sha1::new_with_prefix(utf16(password)).chain_update(CHECKSUM_PHRASE);
    keyed.chain_update(entries).finalize() == *checksum
}

/// `None` if the file is damaged, or has a secret key, which is a serialized Java object.
pub(super) fn entries(contents: &[u8]) -> Option<Vec<JksEntry<'_>>> {
    let input = &mut contents.get(JKS.len()..)?;
    let version = input.try_get_u32().ok()?;
    let certificate = |input: &mut &[u8]| {
        if version >= 2 {
            let _type = short_field(input)?;
        }
        Some(CertificateDer::from(long_field(input)?.to_vec()))
    };
    let mut entries = Vec::new();
    for _ in 0..input.try_get_u32().ok()? {
        let tag = input.try_get_u32().ok()?;
        let (_alias, _created_ms) = (short_field(input)?, input.try_get_i64().ok()?);
        let (encrypted_key, count) = match tag {
            PRIVATE_KEY_TAG => (Some(long_field(input)?), input.try_get_u32().ok()?),
            TRUSTED_CERT_TAG => (None, 1),
            _ => return None,
        };
        let chain = (0..count)
            .map(|_| certificate(input))
            .collect::<Option<_>>()?;
        entries.push(JksEntry {
            encrypted_key,
            chain,
        });
    }
    (input.len() == CHECKSUM_BYTES).then_some(entries)
}

/// The key in PKCS#8. The error completes a sentence that begins with the file's name.
pub(super) fn decrypt_key(encrypted: &[u8], password: &str) -> Result<Vec<u8>, &'static str> {
    let fields = AnyRef::from_der(encrypted).and_then(|key| {
        key.sequence(|fields| {
            let algorithm = AlgorithmIdentifierRef::decode(fields)?;
            OctetStringRef::decode(fields).map(|data| (algorithm.oid, data.as_bytes()))
        })
    });
    let Ok((KEY_PROTECTOR, protected)) = fields else {
        return Err(
            "has a JCEKS key or a damaged key: convert the file with `keytool -importkeystore \
             -deststoretype PKCS12`",
        );
    };
    unprotect(protected, password).ok_or(
        "has a key that cannot be decrypted: check ssl.key.password, which \
         defaults to ssl.keystore.password",
    )
}

/// A protected key is a salt, the key XOR a chain of digests that begins at the salt, and a digest of the key.
fn unprotect(protected: &[u8], password: &str) -> Option<Vec<u8>> {
    let (salt, rest) = protected.split_first_chunk::<CHECKSUM_BYTES>()?;
    let (masked, checksum) = rest.split_last_chunk::<CHECKSUM_BYTES>()?;
    let keyed = Sha1::new_with_prefix(utf16(password));
    let digest = |bytes: &[u8]| -> [u8; CHECKSUM_BYTES] {
        keyed.clone().chain_update(bytes).finalize().into()
    };
    let masks = std::iter::successors(Some(digest(salt)), |previous| Some(digest(previous)));
    let key: Vec<u8> = masked
        .iter()
        .zip(masks.flatten())
        .map(|(byte, mask)| byte ^ mask)
        .collect();
    (digest(&key) == *checksum).then_some(key)
}

fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn short_field<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::from(input.try_get_u16().ok()?);
    input.split_off(..length)
}

fn long_field<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(input.try_get_u32().ok()?).ok()?;
    input.split_off(..length)
}
