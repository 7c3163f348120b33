//! Real certificates, made anew for each test.

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};

/// An issuer of certificates.
pub(crate) struct Issuer(CertifiedIssuer<'static, KeyPair>);

impl Issuer {
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, key()).expect("an issuer"))
    }

    /// Its own certificate, for a truststore.
    pub(crate) fn pem(&self) -> String {
        self.0.pem()
    }

    /// A key and a certificate for this host, for a keystore.
    pub(crate) fn issue(&self, host: &str) -> String {
        self.issue_to("rcgen self signed cert", host)
    }

    /// The same with this common name.
    pub(crate) fn issue_to(&self, common_name: &str, host: &str) -> String {
        let own = key();
        let mut params = CertificateParams::new(vec![host.to_owned()]).expect("a name");
        params
            .distinguished_name
            .push(rcgen::DnType::CommonName, common_name);
        let certificate = params.signed_by(&own, &self.0).expect("a certificate");
        own.serialize_pem() + &certificate.pem()
    }
}

fn key() -> KeyPair {
    KeyPair::generate().expect("a key")
}
