//! Certificates for tests, made anew in each of them.

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

use super::TlsSettings;

/// An issuer of certificates.
pub(crate) struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    pub(crate) fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate().expect("a key");
        Self(CertifiedIssuer::self_signed(params, key).expect("a certificate"))
    }

    /// The issuer's own certificate in PEM.
    pub(crate) fn pem(&self) -> String {
        self.0.pem()
    }

    /// A certificate for this host and its key, both in PEM.
    pub(crate) fn issue(&self, host: &str) -> (String, String) {
        self.issue_until(host, 4096)
    }

    /// As [`Authority::issue`], for a certificate that is valid until the end of this year.
    pub(crate) fn issue_until(&self, host: &str, year: i32) -> (String, String) {
        let mut params = CertificateParams::new(vec![host.to_owned()]).expect("a name");
        params.not_after = rcgen::date_time_ymd(year, 12, 31);
        let key = KeyPair::generate().expect("a key");
        let certificate = params.signed_by(&key, &self.0).expect("a certificate");
        (certificate.pem(), key.serialize_pem())
    }
}

pub(crate) fn settings(pairs: &[(&str, &str)]) -> TlsSettings {
    let get = |key: &str| pairs.iter().find(|(name, _)| *name == key).map(|it| it.1);
    TlsSettings::read(get).expect("valid settings")
}
