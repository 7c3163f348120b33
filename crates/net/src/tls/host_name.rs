//! Checks that a server's certificate names the host, by the rules of Java's HTTPS endpoint identification.

use std::net::IpAddr;

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, ServerName};
use x509_cert::Certificate;
use x509_parser::extensions::GeneralName;

use super::chain::rejection;
use super::name_constraints::permits_host;
use super::subject::string_value;

/// An IP address has to be in `subjectAltName`. A host name may also be the common name, if the certificate has no DNS
/// names. The name constraints on the validated `path` must permit the host name itself, because a wildcard or a trailing
/// dot can match an excluded host.
pub(super) fn check(
    certificate: &CertificateDer<'_>,
    host: &ServerName<'_>,
    path: &[Certificate],
) -> Result<(), CertificateError> {
    let parsed = x509_parser::parse_x509_certificate(certificate);
    let (_, certificate) = parsed.map_err(|_error| CertificateError::BadEncoding)?;
    let alternatives = certificate.subject_alternative_name();
    let alternatives = alternatives.map_err(|_error| CertificateError::BadEncoding)?;
    let (mut names, mut addresses) = (Vec::new(), Vec::new());
    for name in alternatives
        .iter()
        .flat_map(|extension| &extension.value.general_names)
    {
        match name {
            GeneralName::DNSName(name) => names.push((*name).to_owned()),
            GeneralName::IPAddress(bytes) => addresses.extend(address(bytes)),
            _ => {}
        }
    }
    let is_permitted = permits_host(path, &host.to_str());
    if names.is_empty() && is_permitted {
        let most_specific = certificate.subject().iter_common_name().last();
        names.extend(most_specific.and_then(|name| string_value(name.attr_value())));
    }
    let is_named = match host {
        ServerName::DnsName(host) => names.iter().any(|name| matches(name, host.as_ref())),
        ServerName::IpAddress(host) => addresses.contains(&IpAddr::from(*host)),
        _ => false,
    };
    if is_named && !is_permitted && matches!(host, ServerName::DnsName(_)) {
        let host = host.to_str();
        return Err(rejection(format!(
            "the host {host:?} is outside the name constraints of its chain"
        )));
    }
    if is_named {
        return Ok(());
    }
    let names = names.iter().map(|name| name.escape_debug().to_string());
    Err(CertificateError::NotValidForNameContext {
        expected: host.to_owned(),
        presented: names
            .chain(addresses.iter().map(ToString::to_string))
            .collect(),
    })
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from))
        .ok()
}

/// A `*` stands for any part of the first label, unless that is the only one.
fn matches(pattern: &str, host: &str) -> bool {
    let [pattern, host] =
        [pattern, host].map(|name| name.trim_end_matches('.').to_ascii_lowercase());
    let domain = pattern
        .split_once('.')
        .map_or(&*pattern, |(_, domain)| domain);
    let mut labels = pattern.split('.').zip(host.split('.'));
    !domain.contains('*')
        && pattern.split('.').count() == host.split('.').count()
        && labels.all(|(pattern, label)| match pattern.split_once('*') {
            Some((start, end)) => label
                .strip_prefix(start)
                .is_some_and(|rest| rest.ends_with(end)),
            None => pattern == label,
        })
}
