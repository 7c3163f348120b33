//! The messages of OAUTHBEARER (RFC 7628).

use serde::Deserialize;

use super::SaslExtensions;
use crate::sasl::SaslError;

/// Stands between the parts of a message, and is the client's whole answer to the news that it has failed.
const SEPARATOR: char = '\u{1}';
pub(in crate::sasl) const ACKNOWLEDGED: &[u8] = b"\x01";
/// What a client is told whose token is refused. All wrong tokens get the same answer.
pub(in crate::sasl) const FAILED: &[u8] = br#"{"status":"invalid_token"}"#;

/// The client's initial response: `n,[a=USER],^Aauth=Bearer TOKEN^A[key=value^A…]^A`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::sasl) struct BearerInitialResponse<'m> {
    /// The authorization id. Empty if the client acts as the user that the token names.
    pub(in crate::sasl) acts_as: &'m str,
    pub(in crate::sasl) token: &'m str,
}

impl<'m> BearerInitialResponse<'m> {
    pub(in crate::sasl) fn read(message: &'m [u8]) -> Result<Self, SaslError> {
        const WRONG: SaslError = SaslError::Malformed("OAUTHBEARER: the message is malformed");
        let text = std::str::from_utf8(message).map_err(|_error| WRONG)?;
        let mut parts = text.split(SEPARATOR);
        let header = parts.next().and_then(|it| it.strip_suffix(','));
        let (binding, acts_as) = header.and_then(|it| it.split_once(',')).ok_or(WRONG)?;
        if !matches!(binding, "n" | "y") {
            return Err(SaslError::Malformed(
                "OAUTHBEARER: channel binding is not supported",
            ));
        }
        let acts_as = match acts_as {
            "" => "",
            name => name.strip_prefix("a=").ok_or(WRONG)?,
        };
        let shown = parts
            .find_map(|part| part.strip_prefix("auth="))
            .ok_or(WRONG)?;
        let (scheme, token) = shown.split_once(' ').ok_or(WRONG)?;
        let token = token.trim();
        if !scheme.eq_ignore_ascii_case("Bearer") || token.is_empty() {
            return Err(WRONG);
        }
        Ok(Self { acts_as, token })
    }

    pub(in crate::sasl) fn write(self, extensions: &SaslExtensions) -> Vec<u8> {
        let (acts_as, token) = (self.acts_as, self.token);
        let mut parts = vec![format!("n,{acts_as},"), format!("auth=Bearer {token}")];
        parts.extend(
            extensions
                .0
                .iter()
                .map(|(name, value)| format!("{name}={value}")),
        );
        parts.push(SEPARATOR.to_string());
        parts.join(&SEPARATOR.to_string()).into_bytes()
    }
}

/// The reason that a server gives for refusing a token.
pub(in crate::sasl) fn read_failure(answer: &[u8]) -> Result<String, SaslError> {
    #[derive(Deserialize)]
    struct Failure {
        status: String,
    }
    let failure: Result<Failure, _> = serde_json::from_slice(answer);
    let failure = failure.map_err(|_error| {
        SaslError::Malformed("OAUTHBEARER: the server's response is malformed")
    })?;
    Ok(failure
        .status
        .chars()
        .filter(|c| !c.is_control())
        .take(60)
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_read_as_clients_write_them() {
        for message in [
            "n,,\u{1}auth=Bearer a.b.c\u{1}\u{1}",
            "y,,\u{1}host=h\u{1}port=1\u{1}auth=bearer  a.b.c\u{1}traceId=1\u{1}\u{1}",
        ] {
            let claim = BearerInitialResponse::read(message.as_bytes()).expect(message);
            assert_eq!((claim.acts_as, claim.token), ("", "a.b.c"));
        }
        let claim =
            BearerInitialResponse::read(b"n,a=ana,\x01auth=Bearer a.b.c\x01\x01").expect("a claim");
        assert_eq!((claim.acts_as, claim.token), ("ana", "a.b.c"));
        let own = BearerInitialResponse {
            acts_as: "",
            token: "x",
        };
        let written = own.write(&SaslExtensions::default());
        assert_eq!(written, b"n,,\x01auth=Bearer x\x01\x01");
        assert!(BearerInitialResponse::read(&written).is_ok_and(|read| read == own));
    }

    #[test]
    fn malformed_messages_are_refused() {
        for wrong in [
            &b""[..],
            b"\x01",
            b"n,,",
            b"n,\x01auth=Bearer x\x01\x01",
            b"n,,\x01auth=Basic x\x01\x01",
            b"n,,\x01auth=Bearer \x01\x01",
            b"n,,\x01auth=Bearer\x01\x01",
            b"n,ana,\x01auth=Bearer x\x01\x01",
            b"p=tls-unique,,\x01auth=Bearer x\x01\x01",
            b"n,,\x01auth=Bearer \xff\x01\x01",
        ] {
            let read = BearerInitialResponse::read(wrong);
            assert!(matches!(read, Err(SaslError::Malformed(_))), "{wrong:?}");
        }
        assert_eq!(read_failure(FAILED).as_deref(), Ok("invalid_token"));
        assert!(read_failure(b"no").is_err());
    }
}
