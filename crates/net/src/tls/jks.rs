//! Reads Java's own keystore formats, JKS and JCEKS.
//!
//! The crate `jks` decrypts the keys. Its reader is not used: it allocates whatever a damaged length asks for, which would
//! end a broker that reloads the file, and it takes only Latin-1 passwords.

use bytes::Buf as _;
use rustls::pki_types::CertificateDer;
use sha1::{Digest as _, Sha1};
use x509_cert::der::asn1::OctetStringRef;
use x509_cert::der::{AnyRef, Decode as _};
use x509_cert::spki::{AlgorithmIdentifierRef, ObjectIdentifier};

const JKS: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const JCEKS: [u8; 4] = [0xce; 4];
const CHECKSUM_BYTES: usize = 20;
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
    let keyed = Sha1::new_with_prefix(utf16(password)).chain_update(jks::common::WHITENER_MESSAGE);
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
            jks::common::PRIVATE_KEY_TAG => (Some(long_field(input)?), input.try_get_u32().ok()?),
            jks::common::TRUSTED_CERT_TAG => (None, 1),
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
    // `jks` indexes into these bytes without checking their structure.
    let algorithm = AnyRef::from_der(encrypted).and_then(|key| {
        key.sequence(|fields| {
            let algorithm = AlgorithmIdentifierRef::decode(fields)?;
            OctetStringRef::decode(fields).map(|_data| algorithm.oid)
        })
    });
    if algorithm != Ok(KEY_PROTECTOR) {
        return Err(
            "has a JCEKS key or a damaged key: convert the file with `keytool -importkeystore \
             -deststoretype PKCS12`",
        );
    }
    let key = jks::keyprotector::decrypt(encrypted, &utf16(password), <[u8]>::to_vec);
    key.map_err(|_error| {
        "has a key that cannot be decrypted: check ssl.key.password, which \
         defaults to ssl.keystore.password"
    })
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
