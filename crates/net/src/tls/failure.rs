//! Why there is no TLS connection, in words that name what to change.

use std::io::{self, ErrorKind};

use rustls::{AlertDescription, CertificateError, Error, PeerIncompatible};

/// What a client is told whose handshake failed.
pub(crate) fn why_refused(error: &io::Error) -> String {
    if let Some(why) = why_closed(error) {
        return why;
    }
    match (cause(error), error.kind()) {
        (Some(Error::InvalidCertificate(invalid)), _) => of_server_certificate(invalid),
        (Some(Error::InvalidMessage(_)), _) => {
            "the port does not speak TLS: for Kafka without TLS set security.protocol=PLAINTEXT, or SASL_PLAINTEXT with a \
             login"
                .to_owned()
        }
        (Some(Error::PeerIncompatible(_)), _) => no_version(),
        (Some(other), _) => other.to_string(),
        (None, ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => {
            "the port closed the connection at the first bytes of TLS: if it is one without TLS, set \
             security.protocol=PLAINTEXT, or SASL_PLAINTEXT with a login"
                .to_owned()
        }
        (None, _) => error.to_string(),
    }
}

/// Why a node cannot call another one over TLS.
#[must_use]
pub fn why_no_node(error: &io::Error) -> String {
    match (cause(error), error.kind()) {
        (Some(Error::InvalidMessage(_)), _)
        | (None, ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => {
            "the port does not speak TLS, and the listener that this node expects there does: see \
             listener.security.protocol.map there, and the port here"
                .to_owned()
        }
        _ => why_refused(error),
    }
}

/// Why a node closed a connection whose handshake was complete.
#[must_use]
pub fn why_node_left(error: &io::Error) -> String {
    match (cause(error), error.kind()) {
        (None, ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => {
            "the node closed the connection; its log says why".to_owned()
        }
        _ => why_refused(error),
    }
}

/// Whether the client has refused the server's certificate.
pub(crate) fn is_untrusted(error: &io::Error) -> bool {
    matches!(cause(error), Some(Error::InvalidCertificate(_)))
}

/// Why the server ended a TLS connection of this client, if it gave a reason. In TLS 1.3 the reason may come after the
/// handshake: the client has finished when the server looks at its certificate.
#[must_use]
pub fn why_closed(error: &io::Error) -> Option<String> {
    let Some(Error::AlertReceived(alert)) = cause(error) else {
        return None;
    };
    Some(match alert {
        AlertDescription::CertificateRequired => {
            "the server wants a certificate from its clients: set ssl.keystore.location".to_owned()
        }
        AlertDescription::ProtocolVersion => no_version(),
        AlertDescription::UnknownCA => {
            "the server does not trust the issuer of this client's certificate".to_owned()
        }
        AlertDescription::CertificateExpired => {
            "this client's certificate has expired, or is not valid yet".to_owned()
        }
        AlertDescription::HandshakeFailure => {
            "the server refused the handshake: it may want a certificate (ssl.keystore.location) or another version \
             of TLS (ssl.enabled.protocols)"
                .to_owned()
        }
        AlertDescription::CertificateUnknown => {
            "the server does not accept this client's certificate; its log says why".to_owned()
        }
        other => format!("the server refused the TLS connection ({other:?})"),
    })
}

/// What the server's log says about a client whose handshake failed.
pub(crate) fn why_client_failed(error: &io::Error) -> String {
    match cause(error) {
        Some(Error::NoCertificatesPresented) => {
            "it shows no certificate, and ssl.client.auth is required".to_owned()
        }
        Some(Error::InvalidCertificate(invalid)) => {
            format!("its certificate is not accepted: {}", of_certificate(invalid))
        }
        Some(Error::AlertReceived(AlertDescription::UnknownCA)) => {
            "it does not trust the issuer of this listener's certificate: its truststore needs the issuer's".to_owned()
        }
        Some(Error::AlertReceived(alert)) => format!(
            "it does not accept this listener's certificate ({alert:?}): does that have the name that clients connect \
             to?"
        ),
        Some(Error::PeerIncompatible(PeerIncompatible::Tls12NotOfferedOrEnabled)) => no_version(),
        Some(Error::PeerIncompatible(what)) => {
            format!("it has no version or cipher in common with this listener ({what:?})")
        }
        Some(other) => other.to_string(),
        None => "it closed the connection during the handshake, as clients do that do not trust the certificate"
            .to_owned(),
    }
}

/// Whether one of the ends has refused to go on, and not just closed the connection.
pub(crate) fn is_of_tls(error: &io::Error) -> bool {
    cause(error).is_some()
}

fn cause(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

fn no_version() -> String {
    "the two ends have no version of TLS in common: see ssl.enabled.protocols".to_owned()
}

fn of_server_certificate(invalid: &CertificateError) -> String {
    let remedy = match invalid {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            ": ssl.truststore.location has to name a file with the issuer's"
        }
        _ => "",
    };
    format!(
        "the server's certificate is not accepted: {}{remedy}",
        of_certificate(invalid)
    )
}

fn of_certificate(invalid: &CertificateError) -> String {
    match invalid {
        CertificateError::ExpiredContext { time, not_after } => {
            let hours = time.as_secs().saturating_sub(not_after.as_secs()) / 3600;
            format!(
                "it expired {} days and {} hours ago",
                hours / 24,
                hours % 24
            )
        }
        CertificateError::Expired => "it has expired".to_owned(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "it is not valid yet, or this machine's clock is behind".to_owned()
        }
        CertificateError::UnknownIssuer => "its issuer is unknown".to_owned(),
        // As after an issuer was made anew under its old name.
        CertificateError::BadSignature => {
            "its issuer has the name of one that is trusted, but another key, or it signs with MD5, DSA or RSA below 2048 bits".to_owned()
        }
        CertificateError::Other(reason) => reason.0.to_string(),
        CertificateError::NotValidForNameContext {
            expected,
            presented,
        } => {
            let names = match &presented[..] {
                [] => "no host".to_owned(),
                names => names.join(", "),
            };
            format!("it is for {names}, and not for {}", expected.to_str())
        }
        other => other.to_string(),
    }
}
