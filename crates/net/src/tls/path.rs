//! Validates one certification path with `pkix-path`, and corrects where that crate differs from Java.
//!
//! The crate gets adapted copies of the certificates. Signatures are always checked over the bytes that the peer sent.

use std::collections::BTreeMap;
use std::time::Duration;

use pkix_path::{Error, TrustAnchor, ValidationPolicy, names_match, validate_path};
use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use x509_cert::Certificate;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5280::ID_CE_CERTIFICATE_POLICIES;
use x509_cert::der::referenced::OwnedToRef as _;
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::ext::pkix::{CertificatePolicies, PolicyMappings};
use x509_cert::name::Name;
use x509_cert::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};

use super::chain::rejection;
use super::name_constraints;
use super::signatures::SignatureChecker;

/// The parser sorts the attributes of a name in quadratic time.
const NAME_ATTRIBUTES_MAX: usize = 64;
/// `pkix-path` builds the policy tree of RFC 5280, which can grow exponentially with the length of the path.
const POLICY_TREE_WIDTH_MAX: usize = 4096;

/// Validates paths that consist of the certificates of one handshake.
pub(super) struct PathValidator {
    checker: SignatureChecker,
    now: UnixTime,
    /// Each certificate with its signed part as received, which need not be strict DER.
    received: Vec<(Certificate, Vec<u8>)>,
}

impl PathValidator {
    pub(super) const fn new(checker: SignatureChecker, now: UnixTime) -> Self {
        Self {
            checker,
            now,
            received: Vec::new(),
        }
    }

    pub(super) fn parse(&mut self, der: &[u8]) -> Result<Certificate, CertificateError> {
        let (_, received) = x509_parser::parse_x509_certificate(der).map_err(unparsed)?;
        if [received.subject(), received.issuer()]
            .iter()
            .any(|name| name.iter_attributes().count() > NAME_ATTRIBUTES_MAX)
        {
            return Err(unparsed("a name has too many attributes"));
        }
        let certificate = Certificate::from_der(der).map_err(unparsed)?;
        let fields = &certificate.tbs_certificate;
        if fields.issuer.is_empty() {
            return Err(unparsed("the issuer is empty"));
        }
        let extensions = fields.extensions.iter().flatten();
        if most_occurrences(extensions.map(|extension| extension.extn_id)) > 1 {
            return Err(unparsed("an extension is repeated"));
        }
        self.received.push((
            certificate.clone(),
            received.tbs_certificate.as_ref().to_vec(),
        ));
        Ok(certificate)
    }

    /// Returns the path with `trusted` appended, which must have the name of its last issuer. The certificates of the
    /// path must come from [`Self::parse`].
    pub(super) fn validate(
        &self,
        path: &[Certificate],
        trusted: &Certificate,
    ) -> Result<Vec<Certificate>, CertificateError> {
        if policy_tree_width(path) > POLICY_TREE_WIDTH_MAX {
            return Err(rejection(
                "its chain has too many certificate policies and policy mappings",
            ));
        }
        let mut anchor = TrustAnchor::try_from(trusted.clone()).map_err(unparsed)?;
        let mut copies: Vec<Certificate> = path.iter().map(without_unparsed_policies).collect();
        // `pkix-path` takes a last certificate with its issuer's name for the anchor itself, but it may certify the CA's
        // new key. With the issuer renamed on both sides, it is checked like any other.
        if let Some(last) = copies.last_mut().map(|last| &mut last.tbs_certificate)
            && names_match(&last.subject, &last.issuer)
        {
            (last.issuer, anchor.subject) = (Name::default(), Name::default());
        }
        let originals = path.iter().zip(&copies).filter_map(|(certificate, copy)| {
            let (_, signed) = self
                .received
                .iter()
                .find(|(known, _)| known == certificate)?;
            Some((copy.tbs_certificate.to_der().ok()?, signed.as_slice()))
        });
        let signatures = AsReceived {
            checker: self.checker,
            originals: originals.collect(),
        };
        let policy = ValidationPolicy::new(self.now.as_secs());
        validate_path(&copies, &[anchor], &policy, &signatures)
            .map_err(|error| self.explain(&error, path))?;
        let accepted = [path, std::slice::from_ref(trusted)].concat();
        name_constraints::check(&accepted).map_err(rejection)?;
        Ok(accepted)
    }

    fn explain(&self, error: &Error, path: &[Certificate]) -> CertificateError {
        match error {
            Error::SignatureInvalid { index } => path
                .get(*index)
                .and_then(|certificate| {
                    self.checker
                        .unsupported(&certificate.signature_algorithm.owned_to_ref())
                })
                .map_or(CertificateError::BadSignature, |algorithm| {
                    rejection(format!(
                        "its chain is signed with an unsupported algorithm: {algorithm}"
                    ))
                }),
            Error::ValidityPeriod { index } => {
                let validity = path
                    .get(*index)
                    .map(|certificate| certificate.tbs_certificate.validity);
                let end = validity.map_or(Duration::ZERO, |validity| {
                    validity.not_after.to_unix_duration()
                });
                if end.as_secs() < self.now.as_secs() {
                    let not_after = UnixTime::since_unix_epoch(end);
                    CertificateError::ExpiredContext {
                        time: self.now,
                        not_after,
                    }
                } else {
                    CertificateError::NotValidYet
                }
            }
            other => rejection(format!("its chain is invalid: {other}")),
        }
    }
}

fn unparsed(error: impl std::fmt::Display) -> CertificateError {
    rejection(format!(
        "a certificate of its chain is malformed or has an unsupported field: {error}"
    ))
}

/// How often the most frequent OID occurs; 1 if there is none.
fn most_occurrences(oids: impl IntoIterator<Item = ObjectIdentifier>) -> usize {
    let mut counts = BTreeMap::new();
    for oid in oids {
        *counts.entry(oid).or_insert(0) += 1;
    }
    counts.into_values().max().unwrap_or(1)
}

/// An upper bound for the policies on one level of the policy tree. Each policy or mapping can start a branch, and a
/// branch forks only where a certificate repeats a policy or maps it to several others.
fn policy_tree_width(path: &[Certificate]) -> usize {
    let (mut branches, mut forks) = (0_usize, 1_usize);
    for fields in path.iter().map(|certificate| &certificate.tbs_certificate) {
        if let Ok(Some((_, CertificatePolicies(policies)))) = fields.get() {
            branches += policies.len();
            let oids = policies.iter().map(|policy| policy.policy_identifier);
            forks = forks.saturating_mul(most_occurrences(oids));
        }
        if let Ok(Some((_, PolicyMappings(mappings)))) = fields.get() {
            branches += mappings.len();
            let oids = mappings.iter().map(|mapping| mapping.issuer_domain_policy);
            forks = forks.saturating_mul(most_occurrences(oids));
        }
    }
    branches.saturating_mul(forks)
}

/// The parser rejects valid OIDs such as `1.2.3` and `2.999.1`. Without policies, a path fails only if a CA requires one.
fn without_unparsed_policies(certificate: &Certificate) -> Certificate {
    let mut copy = certificate.clone();
    if let Some(extensions) = &mut copy.tbs_certificate.extensions {
        extensions.retain(|extension| {
            extension.extn_id != ID_CE_CERTIFICATE_POLICIES
                || extension.critical
                || CertificatePolicies::from_der(extension.extn_value.as_bytes()).is_ok()
        });
    }
    copy
}

/// Checks the signature of a copy over the bytes of its original.
struct AsReceived<'a> {
    checker: SignatureChecker,
    /// The signed part of each certificate: as `pkix-path` encodes it, and as received.
    originals: Vec<(Vec<u8>, &'a [u8])>,
}

impl pkix_path::SignatureVerifier for AsReceived<'_> {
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
        let (_, received) = original.ok_or_else(signature::Error::new)?;
        self.checker
            .verify_signature(algorithm, key, received, signature)
    }
}
