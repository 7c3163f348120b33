//! The failures of the GSS-API library.

use security::sasl::SaslError;

/// MIT numbers the errors of RFC 4120, and then its own, from here.
const CODE_BASE: i32 = -1_765_328_384;

/// The library's message and minor status.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}{}", self.remedy())]
pub(super) struct GssError {
    pub(super) message: String,
    pub(super) minor: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GssErrorKind {
    ClockSkew,
    Expired,
    Replay,
    WrongKey,
    WrongService,
    UnknownService,
    UnreachableKdc,
    /// An `errno`, such as that of a replay cache on a full disk.
    System,
    Other,
}

impl GssError {
    pub(super) const fn kind(&self) -> GssErrorKind {
        match self.minor.cast_signed().wrapping_sub(CODE_BASE) {
            7 => GssErrorKind::UnknownService,
            32 => GssErrorKind::Expired,
            33 | 37 => GssErrorKind::ClockSkew,
            34 => GssErrorKind::Replay,
            24 | 31 | 44 | 45 => GssErrorKind::WrongKey,
            35 => GssErrorKind::WrongService,
            29 | 154 | 156 | 220 => GssErrorKind::UnreachableKdc,
            _ if matches!(self.minor, 1..4096) => GssErrorKind::System,
            _ => GssErrorKind::Other,
        }
    }

    const fn remedy(&self) -> &'static str {
        match self.kind() {
            GssErrorKind::ClockSkew => {
                "; check the clock skew between the client, the broker and the KDC"
            }
            GssErrorKind::WrongKey => "; check that the keytab has the principal's current key",
            GssErrorKind::UnreachableKdc => " (check the KDC, and its address in krb5.conf)",
            GssErrorKind::WrongService => {
                "; check the client's sasl.kerberos.service.name and the broker's host name"
            }
            _ => "",
        }
    }
}

impl From<String> for GssError {
    fn from(message: String) -> Self {
        Self { message, minor: 0 }
    }
}

impl From<GssError> for SaslError {
    fn from(error: GssError) -> Self {
        let mut reason = error.to_string();
        if error.kind() == GssErrorKind::System {
            reason += "; the replay cache needs a writable /var/tmp, or KRB5RCACHEDIR";
        }
        let for_client = match error.kind() {
            GssErrorKind::ClockSkew | GssErrorKind::Expired => Some(&*reason),
            GssErrorKind::WrongKey | GssErrorKind::WrongService => {
                Some("the ticket does not match the broker's principal or keytab")
            }
            // A retry can succeed: two honest logins in the same microsecond also look like a replay.
            GssErrorKind::Replay | GssErrorKind::System => None,
            GssErrorKind::UnknownService | GssErrorKind::UnreachableKdc | GssErrorKind::Other => {
                Some("the ticket was rejected; see the broker's log")
            }
        };
        Self::Kerberos {
            for_client: for_client.map(str::to_owned),
            reason,
        }
    }
}
