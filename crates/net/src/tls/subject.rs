//! The name in a certificate, as Java writes it (RFC 2253): `CN=alice,OU=school,O=example`.

use std::fmt::Write as _;

use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer};
use x509_parser::asn1_rs::ToDer as _;
use x509_parser::x509::AttributeTypeAndValue;

/// The attributes that have a word of their own. Others are written as numbers.
const WORDS: &[(&str, &str)] = &[
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// The subject's name; empty if there is none. The certificate was checked already.
pub(super) fn subject(certificate: &CertificateDer<'_>) -> String {
    let Ok((_, certificate)) = x509_parser::parse_x509_certificate(certificate) else {
        return String::new();
    };
    let parts = certificate.subject().iter().map(|part| {
        let attributes: Vec<String> = part.iter().map(attribute).collect();
        attributes.join("+")
    });
    // The certificate begins with the widest part, the text with the narrowest one.
    let mut parts: Vec<String> = parts.collect();
    parts.reverse();
    parts.join(",")
}

pub(super) fn public_key(
    certificate: &CertificateDer<'_>,
) -> Option<SubjectPublicKeyInfoDer<'static>> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate).ok()?;
    Some(certificate.public_key().raw.to_vec().into())
}

/// From when to when a certificate is valid, in milliseconds since 1970.
pub(super) fn validity_ms(certificate: &CertificateDer<'_>) -> Option<(i64, i64)> {
    let (_, certificate) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let validity = certificate.validity();
    let begins_ms = validity.not_before.timestamp().checked_mul(1000)?;
    let ends_ms = validity.not_after.timestamp().checked_mul(1000)?;
    Some((begins_ms, ends_ms))
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let kind = attribute.attr_type().to_id_string();
    let word = WORDS.iter().find(|(id, _)| *id == kind);
    if let (Some((_, word)), Ok(text)) = (word, attribute.as_str()) {
        return format!("{word}={}", escaped(text));
    }
    let mut text = format!("{kind}=#");
    for byte in attribute.attr_value().to_der_vec().unwrap_or_default() {
        // Writing to a String cannot fail.
        let _written = write!(text, "{byte:02x}");
    }
    text
}

fn escaped(value: &str) -> String {
    let mut text = String::with_capacity(value.len());
    let first = value.len() - value.trim_start_matches(' ').len();
    let end = value.trim_end_matches(' ').len();
    for (at, character) in value.char_indices() {
        let is_special = match character {
            ',' | '=' | '+' | '<' | '>' | '#' | ';' | '"' | '\\' => true,
            ' ' => at < first || at >= end,
            _ => false,
        };
        if is_special {
            text.push('\\');
        }
        text.push(character);
    }
    text
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};

    use super::*;

    #[test]
    fn names_are_written_as_java_writes_them() {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        let name = &mut params.distinguished_name;
        for (kind, value) in [
            (DnType::CountryName, "ES"),
            (DnType::OrganizationName, "Example, \"Inc\""),
            (
                DnType::CustomDnType(vec![1, 2, 840, 113_549, 1, 9, 1]),
                "a@b",
            ),
            (DnType::CommonName, " #a b=c "),
        ] {
            name.push(kind, value);
        }
        let key = KeyPair::generate().expect("a key");
        let certificate = params.self_signed(&key).expect("a certificate");
        assert_eq!(
            subject(certificate.der()),
            "CN=\\ \\#a b\\=c\\ ,1.2.840.113549.1.9.1=#0c03614062,O=Example\\, \\\"Inc\\\",C=ES"
        );
    }
}
