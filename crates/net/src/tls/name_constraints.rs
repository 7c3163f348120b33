//! The checks of name constraints that Java makes and `pkix-path` omits.
//!
//! Each CA's constraints are checked on their own. The crate intersects them, and lets a lower CA refill an empty intersection.
//!
//! Each function takes a validated path, from the peer's certificate to the CA in the truststore.

use std::mem::discriminant;
use std::net::IpAddr;
use std::slice;

use http::Uri;
use pkix_path::names_match;
use x509_cert::der::asn1::{Ia5String, OctetString};
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::{rfc3280::EMAIL_ADDRESS, rfc4519::CN};
use x509_cert::der::{Encode as _, Tagged as _};
use x509_cert::ext::pkix::constraints::name::GeneralSubtrees;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};
use x509_cert::name::{Name, RdnSequence};
use x509_cert::{Certificate, TbsCertificate};

use super::subject::{decode_string, distinguished_name};

/// The error is the reason to reject the path.
pub(super) fn check(path: &[Certificate]) -> Result<(), String> {
    for (ca_index, ca, constraints) in constrained_cas(path) {
        // Java ignores the constraints of a trusted CA. Below one, `CN=alice` therefore does not count as a host name,
        // and a name that cannot be checked is accepted.
        let is_trusted = ca_index + 1 == path.len();
        for (index, certificate) in path.iter().enumerate().take(ca_index) {
            let fields = &certificate.tbs_certificate;
            // RFC 5280 exempts a CA's certificate for its own new key.
            if index > 0 && names_match(&fields.subject, &fields.issuer) {
                continue;
            }
            let verdict = if excludes_subject(&constraints, &fields.subject) {
                Some(false)
            } else if is_trusted {
                let is_outside = |name| permits(&constraints, slice::from_ref(name)) == Some(false);
                Some(!names(fields).iter().any(is_outside))
            } else {
                permits(&constraints, &names_with_host(fields))
            };
            let fault = match verdict {
                Some(true) => continue,
                Some(false) => "is outside",
                None => "has a name that cannot be checked against",
            };
            let (subject, ca) = (text(&fields.subject), text(ca));
            return Err(format!(
                "{subject:?} {fault} the name constraints of {ca:?}"
            ));
        }
    }
    Ok(())
}

/// Whether every CA on the path may certify this host name.
pub(super) fn permits_host(path: &[Certificate], host: &str) -> bool {
    Ia5String::new(host.trim_end_matches('.')).is_ok_and(|host| {
        let names = [GeneralName::DnsName(host)];
        constrained_cas(path).all(|(_, _, constraints)| permits(&constraints, &names) == Some(true))
    })
}

/// Path validation has already rejected constraints that cannot be parsed.
fn constrained_cas(path: &[Certificate]) -> impl Iterator<Item = (usize, &Name, NameConstraints)> {
    path.iter().enumerate().skip(1).filter_map(|(index, ca)| {
        let (_, constraints) = ca.tbs_certificate.get().ok()??;
        Some((index, &ca.tbs_certificate.subject, constraints))
    })
}

/// Compares names as text in lower case. Otherwise another string type, or the case of a non-ASCII letter, would evade an
/// exclusion, and could still give the excluded principal.
fn excludes_subject(constraints: &NameConstraints, subject: &Name) -> bool {
    let suffix = |name| format!(",{}", text(name)).to_lowercase();
    let subject = suffix(subject);
    let mut excluded = constraints.excluded_subtrees.iter().flatten();
    excluded.any(|subtree| matches!(&subtree.base, GeneralName::DirectoryName(base) if subject.ends_with(&suffix(base))))
}

fn text(name: &Name) -> String {
    distinguished_name(&name.to_der().unwrap_or_default())
}

/// The values of an attribute, the most specific first.
fn values(name: &Name, oid: ObjectIdentifier) -> impl Iterator<Item = String> {
    let attributes = name.0.iter().rev().flat_map(|part| part.0.iter());
    attributes
        .filter(move |attribute| attribute.oid == oid)
        .filter_map(|attribute| {
            decode_string(attribute.value.tag().octet(), attribute.value.value())
        })
}

/// The subject and the alternative names. Without the latter, the e-mail addresses of the subject stand in for them.
fn names(fields: &TbsCertificate) -> Vec<GeneralName> {
    let mut names = if let Ok(Some((_, SubjectAltName(names)))) = fields.get() {
        names
    } else {
        let addresses = values(&fields.subject, EMAIL_ADDRESS)
            .filter_map(|address| Ia5String::new(&address).ok());
        addresses.map(GeneralName::Rfc822Name).collect()
    };
    if !fields.subject.is_empty() {
        names.push(GeneralName::DirectoryName(fields.subject.clone()));
    }
    names
}

/// Adds the common name to [`names`], if it stands in for a missing host name or IP address.
fn names_with_host(fields: &TbsCertificate) -> Vec<GeneralName> {
    let mut names = names(fields);
    if let Some(host) = values(&fields.subject, CN)
        .next()
        .as_deref()
        .and_then(as_host)
        && !names.iter().any(|name| is_same_type(name, &host))
    {
        names.push(host);
    }
    names
}

/// A common name that is an IP address or has the syntax of a host name, as `alice` has and `svc_orders` has not.
fn as_host(name: &str) -> Option<GeneralName> {
    let is_label = |label: &str| {
        label.starts_with(|first: char| first.is_ascii_alphanumeric())
            && label
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    match name.parse() {
        Ok(IpAddr::V4(address)) => OctetString::new(address.octets()).map(GeneralName::IpAddress),
        Ok(IpAddr::V6(address)) => OctetString::new(address.octets()).map(GeneralName::IpAddress),
        Err(_) if name.split('.').all(is_label) => Ia5String::new(name).map(GeneralName::DnsName),
        Err(_) => return None,
    }
    .ok()
}

/// `None` if a constraint on one of the names cannot be evaluated.
fn permits(constraints: &NameConstraints, names: &[GeneralName]) -> Option<bool> {
    for name in names {
        let matches = |subtrees: &Option<GeneralSubtrees>| -> Option<Vec<bool>> {
            let bases = subtrees.iter().flatten().map(|subtree| &subtree.base);
            bases
                .filter(|base| is_same_type(name, base))
                .map(|base| is_within(name, base))
                .collect()
        };
        let permitted = matches(&constraints.permitted_subtrees)?;
        let is_permitted = permitted.is_empty() || permitted.contains(&true);
        if !is_permitted || matches(&constraints.excluded_subtrees)?.contains(&true) {
            return Some(false);
        }
    }
    Some(true)
}

fn is_same_type(one: &GeneralName, other: &GeneralName) -> bool {
    discriminant(one) == discriminant(other)
}

/// `None` for what Java cannot evaluate either, such as an `otherName` or an empty constraint.
fn is_within(name: &GeneralName, base: &GeneralName) -> Option<bool> {
    let has_suffix = |name: &Ia5String, separator: char, base: &Ia5String| {
        let [name, base] = [name, base].map(|text| text.as_str().to_ascii_lowercase());
        let is_boundary =
            |rest: &str| rest.is_empty() || rest.ends_with(separator) || base.starts_with('.');
        (!base.is_empty()).then(|| name.strip_suffix(&base).is_some_and(is_boundary))
    };
    match (name, base) {
        (GeneralName::DnsName(name), GeneralName::DnsName(base)) => has_suffix(name, '.', base),
        (GeneralName::Rfc822Name(name), GeneralName::Rfc822Name(base)) => {
            has_suffix(name, '@', base)
        }
        (GeneralName::IpAddress(address), GeneralName::IpAddress(base)) => {
            let (address, base) = (address.as_bytes(), base.as_bytes());
            let (network, mask) = base.split_at(base.len() / 2);
            let mut bytes = address.iter().zip(network).zip(mask);
            Some(
                address.len() == network.len()
                    && bytes.all(|((byte, network), mask)| (byte ^ network) & mask == 0),
            )
        }
        (GeneralName::DirectoryName(name), GeneralName::DirectoryName(base)) => {
            let prefix = name.0.iter().take(base.0.len()).cloned().collect();
            Some(names_match(&RdnSequence(prefix), base))
        }
        (
            GeneralName::UniformResourceIdentifier(uri),
            GeneralName::UniformResourceIdentifier(base),
        ) => {
            let uri: Uri = uri.as_str().parse().ok()?;
            let host = uri.scheme().and(uri.host())?.to_ascii_lowercase();
            let base = base.as_str().to_ascii_lowercase();
            Some(host == base || (base.starts_with('.') && host.ends_with(&base)))
        }
        (GeneralName::RegisteredId(_), _) => (name == base).then_some(true),
        _ => None,
    }
}
