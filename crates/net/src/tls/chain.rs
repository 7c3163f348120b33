//! Decides whether a truststore accepts a peer's certificates, by the rules of Java's PKIX trust manager.
//!
//! - A certificate that is itself in the truststore is accepted as it is, even if it has expired.
//! - Any other needs a path to a CA in the truststore, which `pkix-path` validates by RFC 5280. That CA may have expired.
//! - The key usage and extended key usage of the peer's own certificate must allow its role.
//!
//! Unlike in Java, the name constraints of a CA in the truststore are enforced.

use std::sync::Arc;
use std::time::Duration;

use pkix_path::{TrustAnchor, ValidationPolicy, names_match, validate_path};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::{CertificateError, DistinguishedName, OtherError};
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5280::{
    ANY_EXTENDED_KEY_USAGE, ID_KP_CLIENT_AUTH, ID_KP_SERVER_AUTH,
};
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage, KeyUsage, NameConstraints};
use x509_cert::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use x509_cert::{Certificate, Version};

use super::signatures::SignatureChecker;

/// Java's default for `jdk.tls.maxCertificateChainLength`.
const CHAIN_LENGTH_MAX: usize = 10;
/// Java's default for `jdk.tls.maxHandshakeMessageSize`.
const CHAIN_BYTES_MAX: usize = 32 << 10;
/// The parser sorts the attributes of a name in quadratic time.
const NAME_ATTRIBUTES_MAX: usize = 64;
/// The extension `nsCertType`, which Java still honours.
const NETSCAPE_TYPE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113730.1.1");
/// Bounds the work for a chain whose certificates can be ordered in many ways.
const PATHS_MAX: usize = 32;

/// The role of the peer that presents a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PeerRole {
    Client,
    Server,
}

/// A reason to reject a chain for which rustls has no error of its own.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct ChainRejection(String);

/// The certificates of a truststore.
#[derive(Debug)]
pub(super) struct TrustedCertificates {
    all: Vec<Certificate>,
    /// Those that may sign others.
    anchors: Vec<TrustAnchor>,
    pub(super) signatures: SignatureChecker,
}

impl TrustedCertificates {
    /// Leaves out the certificates that cannot be parsed. `None` if none remains.
    pub(super) fn new(
        certificates: &[CertificateDer<'_>],
        signatures: SignatureChecker,
    ) -> Option<Self> {
        let parsed = certificates.iter().map(|der| Certificate::from_der(der));
        let all: Vec<Certificate> = parsed.filter_map(Result::ok).collect();
        let issuers = all.iter().filter(|certificate| may_sign(certificate));
        let anchors = issuers
            .filter_map(|issuer| issuer.clone().try_into().ok())
            .collect();
        (!all.is_empty()).then_some(Self {
            all,
            anchors,
            signatures,
        })
    }

    /// The names by which a client chooses its certificate.
    pub(super) fn subjects(&self) -> Vec<DistinguishedName> {
        let names = self
            .all
            .iter()
            .map(|trusted| trusted.tbs_certificate.subject.to_der());
        names
            .filter_map(Result::ok)
            .map(DistinguishedName::from)
            .collect()
    }

    /// Returns whether a CA on the accepted path has name constraints.
    pub(super) fn verify(
        &self,
        (leaf, intermediates): (&CertificateDer<'_>, &[CertificateDer<'_>]),
        role: PeerRole,
        now: UnixTime,
    ) -> Result<bool, CertificateError> {
        if intermediates.len() >= CHAIN_LENGTH_MAX {
            return Err(rejection(format!(
                "its chain has more than {CHAIN_LENGTH_MAX} certificates"
            )));
        }
        if leaf.len() + intermediates.iter().map(|der| der.len()).sum::<usize>() > CHAIN_BYTES_MAX {
            return Err(rejection(format!(
                "its chain has more than {CHAIN_BYTES_MAX} bytes"
            )));
        }
        let mut signatures = AsReceived {
            checker: self.signatures,
            originals: Vec::new(),
        };
        let leaf = signatures.parse(leaf)?;
        if self.all.contains(&leaf) {
            return Ok(false);
        }
        check_usage(&leaf, role)?;
        let mut intermediates: Vec<Certificate> = intermediates
            .iter()
            .filter_map(|der| signatures.parse(der).ok())
            .collect();
        // `pkix-path` takes a certificate with its issuer's name for a root, unless the path goes on to that issuer.
        let name = &leaf.tbs_certificate.subject;
        if names_match(name, &leaf.tbs_certificate.issuer) {
            intermediates.extend(
                self.all
                    .iter()
                    .filter(|trusted| names_match(name, &trusted.tbs_certificate.subject))
                    .cloned(),
            );
        }
        self.find_path(leaf, &intermediates, now, &signatures)
    }

    /// Tries the shortest paths first, and returns the first error that says more than an unknown issuer.
    fn find_path(
        &self,
        leaf: Certificate,
        intermediates: &[Certificate],
        now: UnixTime,
        signatures: &AsReceived,
    ) -> Result<bool, CertificateError> {
        let policy = ValidationPolicy::new(now.as_secs());
        let (mut paths, mut first_error) = (vec![vec![leaf]], None);
        for index in 0..PATHS_MAX {
            let Some((path, last)) = paths.get(index).and_then(|path| Some((path, path.last()?)))
            else {
                break;
            };
            match validate_path(path, &self.anchors, &policy, signatures) {
                Ok(valid) => {
                    let anchor = self.anchors.get(valid.anchor_index);
                    let is_constrained =
                        anchor.is_some_and(|anchor| anchor.name_constraints.is_some());
                    return Ok(is_constrained || path.iter().any(has_name_constraints));
                }
                Err(pkix_path::Error::NoTrustedPath) => {}
                Err(error) => {
                    first_error = first_error.or_else(|| Some(explain(&error, path, now)));
                }
            }
            let is_issuer = |next: &&Certificate| {
                names_match(&next.tbs_certificate.subject, &last.tbs_certificate.issuer)
                    && !path.contains(next)
            };
            let longer = intermediates
                .iter()
                .filter(is_issuer)
                .take(PATHS_MAX.saturating_sub(paths.len()));
            let longer: Vec<_> = longer
                .map(|next| [path, std::slice::from_ref(next)].concat())
                .collect();
            paths.extend(longer);
        }
        let names_non_ca = || {
            let issuers = paths
                .iter()
                .flatten()
                .map(|certificate| &certificate.tbs_certificate.issuer);
            let mut non_cas = self.all.iter().filter(|trusted| !may_sign(trusted));
            non_cas.any(|trusted| {
                issuers
                    .clone()
                    .any(|issuer| names_match(issuer, &trusted.tbs_certificate.subject))
            })
        };
        Err(match first_error {
            Some(error) => error,
            None if names_non_ca() => rejection(
                "its issuer is in the truststore, but is not a CA (basicConstraints, keyUsage)",
            ),
            None => CertificateError::UnknownIssuer,
        })
    }
}

pub(super) fn rejection(reason: impl Into<String>) -> CertificateError {
    CertificateError::Other(OtherError(Arc::new(ChainRejection(reason.into()))))
}

/// Checks signatures over the bytes that the peer sent. `pkix-path` encodes a certificate again, which gives other bytes if
/// its issuer did not write strict DER.
struct AsReceived {
    checker: SignatureChecker,
    /// The signed part of each certificate: encoded again, and as received.
    originals: Vec<(Vec<u8>, Vec<u8>)>,
}

impl AsReceived {
    fn parse(&mut self, der: &[u8]) -> Result<Certificate, CertificateError> {
        let malformed =
            |error: &dyn std::fmt::Display| rejection(format!("it cannot be parsed: {error}"));
        let (_, received) =
            x509_parser::parse_x509_certificate(der).map_err(|error| malformed(&error))?;
        if [received.subject(), received.issuer()]
            .iter()
            .any(|name| name.iter_attributes().count() > NAME_ATTRIBUTES_MAX)
        {
            return Err(malformed(&"a name has too many attributes"));
        }
        let certificate = Certificate::from_der(der).map_err(|error| malformed(&error))?;
        let encoded = certificate
            .tbs_certificate
            .to_der()
            .map_err(|error| malformed(&error))?;
        self.originals
            .push((encoded, received.tbs_certificate.as_ref().to_vec()));
        Ok(certificate)
    }
}

impl pkix_path::SignatureVerifier for AsReceived {
    fn verify_signature(
        &self,
        algorithm: AlgorithmIdentifierRef<'_>,
        key: SubjectPublicKeyInfoRef<'_>,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), signature::Error> {
        let original = self
            .originals
            .iter()
            .find(|(encoded, _)| encoded == message);
        self.checker.verify_signature(
            algorithm,
            key,
            original.map_or(message, |(_, received)| received),
            signature,
        )
    }
}

/// Certificates before version 3 have no extensions that could say so.
fn may_sign(certificate: &Certificate) -> bool {
    let fields = &certificate.tbs_certificate;
    let is_ca =
        matches!(fields.get::<BasicConstraints>(), Ok(Some((_, constraints))) if constraints.ca);
    let usage = fields.get::<KeyUsage>();
    fields.version != Version::V3
        || (is_ca && usage.is_ok_and(|usage| usage.is_none_or(|(_, usage)| usage.key_cert_sign())))
}

fn has_name_constraints(certificate: &Certificate) -> bool {
    !matches!(
        certificate.tbs_certificate.get::<NameConstraints>(),
        Ok(None)
    )
}

fn check_usage(leaf: &Certificate, role: PeerRole) -> Result<(), CertificateError> {
    let fields = &leaf.tbs_certificate;
    let usage = fields.get::<KeyUsage>();
    if !usage.is_ok_and(|usage| usage.is_none_or(|(_, usage)| usage.digital_signature())) {
        return Err(rejection("its keyUsage lacks digitalSignature"));
    }
    let (purpose, name, netscape_bit) = match role {
        PeerRole::Client => (ID_KP_CLIENT_AUTH, "clientAuth", 0x80),
        PeerRole::Server => (ID_KP_SERVER_AUTH, "serverAuth", 0x40),
    };
    let netscape = fields
        .extensions
        .iter()
        .flatten()
        .find(|extension| extension.extn_id == NETSCAPE_TYPE);
    // The bits follow the tag, the length and the count of unused bits.
    if netscape.is_some_and(|extension| {
        extension
            .extn_value
            .as_bytes()
            .get(3)
            .is_none_or(|bits| bits & netscape_bit == 0)
    }) {
        return Err(rejection(format!("its nsCertType does not allow {name}")));
    }
    let allows = |(_, usage): (bool, ExtendedKeyUsage)| {
        usage.0.contains(&purpose) || usage.0.contains(&ANY_EXTENDED_KEY_USAGE)
    };
    if fields
        .get::<ExtendedKeyUsage>()
        .is_ok_and(|usage| usage.is_none_or(allows))
    {
        Ok(())
    } else {
        Err(rejection(format!("its extendedKeyUsage lacks {name}")))
    }
}

fn explain(error: &pkix_path::Error, path: &[Certificate], now: UnixTime) -> CertificateError {
    use pkix_path::Error;
    match error {
        Error::SignatureInvalid { .. } => CertificateError::BadSignature,
        Error::ValidityPeriod { index } => {
            let validity = path
                .get(*index)
                .map(|certificate| certificate.tbs_certificate.validity);
            let end = validity.map_or(Duration::ZERO, |validity| {
                validity.not_after.to_unix_duration()
            });
            if end.as_secs() < now.as_secs() {
                let not_after = UnixTime::since_unix_epoch(end);
                CertificateError::ExpiredContext {
                    time: now,
                    not_after,
                }
            } else {
                CertificateError::NotValidYet
            }
        }
        other => rejection(format!("its chain is invalid: {other}")),
    }
}
