//! A cluster's certificate authority, and the certificates that it issues.

use std::path::Path;

use jiff::ZonedDateTime;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};

use crate::failure::{CommandFailure, Result};

/// The files of an issuer: its certificate, which everyone may have, and its key.
pub(crate) const CERTIFICATE: &str = "ca.pem";
pub(super) const KEY: &str = "ca.key";

/// How many years an issuer's certificate is valid, and how many a node's.
const ISSUER_YEARS: i32 = 10;
const NODE_YEARS: i32 = 2;

/// Issues certificates for one cluster.
pub(super) struct CertificateAuthority {
    issuer: Issuer<'static, KeyPair>,
}

/// A new certificate authority, with its certificate and key.
pub(super) struct GeneratedAuthority {
    pub(super) authority: CertificateAuthority,
    pub(super) certificate: String,
    pub(super) key: String,
}

impl CertificateAuthority {
    /// Makes a new issuer.
    pub(super) fn found() -> Result<GeneratedAuthority> {
        let mut params = CertificateParams::default();
        params.distinguished_name = named("raudal cluster");
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.not_after = in_years(ISSUER_YEARS);
        let key = KeyPair::generate().map_err(|error| failed(&error))?;
        let key_text = key.serialize_pem();
        let issuer = CertifiedIssuer::self_signed(params, key).map_err(|error| failed(&error))?;
        let certificate = issuer.pem();
        Ok(GeneratedAuthority {
            authority: Self::of(&certificate, &key_text)?,
            certificate,
            key: key_text,
        })
    }

    /// Reads the issuer that is in this folder.
    pub(super) fn read(dir: &Path) -> Result<Self> {
        let read = |name: &str| {
            let path = dir.join(name);
            std::fs::read_to_string(&path).map_err(|error| {
                CommandFailure::failed(format!("{}: {error}", path.display()))
                    .hint("use --dir to specify the directory that `kcli security init` created")
            })
        };
        Self::of(&read(CERTIFICATE)?, &read(KEY)?)
    }

    fn of(certificate: &str, key: &str) -> Result<Self> {
        let key = KeyPair::from_pem(key).map_err(|error| failed(&error))?;
        let issuer = Issuer::from_ca_cert_pem(certificate, key).map_err(|error| failed(&error))?;
        Ok(Self { issuer })
    }

    /// A key and its certificate for a node that is reached by these names or addresses.
    pub(super) fn certify(&self, name: &str, hosts: &[String]) -> Result<String> {
        let key = KeyPair::generate().map_err(|error| failed(&error))?;
        let params = CertificateParams::new(hosts.to_vec());
        let mut params = params.map_err(|error| failed(&error))?;
        params.distinguished_name = named(name);
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        params.not_after = in_years(NODE_YEARS);
        let certificate = params.signed_by(&key, &self.issuer);
        let certificate = certificate.map_err(|error| failed(&error))?;
        Ok(key.serialize_pem() + &certificate.pem())
    }
}

fn named(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

/// The same day so many years from now; the 28th if that is later in its month than every February has.
fn in_years(years: i32) -> time::OffsetDateTime {
    let now = ZonedDateTime::now();
    let month = u8::try_from(now.month()).unwrap_or(1);
    let day = u8::try_from(now.day()).unwrap_or(1).min(28);
    date_time_ymd(i32::from(now.year()) + years, month, day)
}

fn failed(error: &rcgen::Error) -> CommandFailure {
    CommandFailure::failed(format!("cannot generate a certificate: {error}"))
}
