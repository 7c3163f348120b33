//! The messages of SCRAM (RFC 5802).

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::sasl::SaslError;

/// What a client adds to its first message that logs in with a delegation token.
pub(super) const TOKEN: &str = "tokenauth=true";

/// The first message of a client: `n,[a=USER],n=USER,r=NONCE[,extension=…]`.
pub(super) struct ClientFirstMessage<'m> {
    /// Everything before the bare message. The client repeats it in its final message.
    pub(super) header: &'m str,
    pub(super) bare: &'m str,
    pub(super) user: String,
    pub(super) nonce: &'m str,
    /// Whether the user's name is the id of a delegation token: Kafka's extension `tokenauth=true`.
    pub(super) is_token: bool,
}

impl<'m> ClientFirstMessage<'m> {
    pub(super) fn read(message: &'m [u8]) -> Result<Self, SaslError> {
        const WRONG: SaslError = SaslError::Malformed("SCRAM: the first message is malformed");
        let text = text(message)?;
        let (binding, rest) = text.split_once(',').ok_or(WRONG)?;
        let (acts_as, bare) = rest.split_once(',').ok_or(WRONG)?;
        // `y`: the client could bind the login to TLS, if this server could.
        if !matches!(binding, "n" | "y") {
            return Err(SaslError::Malformed(
                "SCRAM: channel binding is not supported",
            ));
        }
        let mut attributes = bare.split(',');
        let user = attribute(attributes.next(), "n=").ok_or(WRONG)?;
        let nonce = attribute(attributes.next(), "r=").ok_or(WRONG)?;
        let user = unescape(user)
            .filter(|user| !user.is_empty())
            .ok_or(WRONG)?;
        if nonce.is_empty() {
            return Err(WRONG);
        }
        if !acts_as.is_empty() {
            let acts_as = attribute(Some(acts_as), "a=").and_then(unescape);
            if acts_as.ok_or(WRONG)? != user {
                return Err(SaslError::Malformed(
                    "SCRAM: the authorization ID must match the user name",
                ));
            }
        }
        Ok(Self {
            header: &text[..text.len() - bare.len()],
            bare,
            user,
            nonce,
            is_token: attributes.any(|it| it.eq_ignore_ascii_case(TOKEN)),
        })
    }
}

/// The first message of a server: `r=NONCE,s=SALT,i=ITERATIONS`.
pub(super) struct ServerFirstMessage<'m> {
    pub(super) text: &'m str,
    pub(super) nonce: &'m str,
    pub(super) salt: Vec<u8>,
    pub(super) iterations: u32,
}

impl<'m> ServerFirstMessage<'m> {
    pub(super) fn read(message: &'m [u8]) -> Result<Self, SaslError> {
        const WRONG: SaslError =
            SaslError::Malformed("SCRAM: the server's first message is malformed");
        let text = text(message)?;
        let mut attributes = text.split(',');
        let nonce = attribute(attributes.next(), "r=").ok_or(WRONG)?;
        let salt = attribute(attributes.next(), "s=")
            .and_then(decode)
            .ok_or(WRONG)?;
        let iterations = attribute(attributes.next(), "i=").ok_or(WRONG)?;
        Ok(Self {
            text,
            nonce,
            salt,
            iterations: iterations.parse().map_err(|_error| WRONG)?,
        })
    }
}

/// The final message of a client: `c=HEADER,r=NONCE[,extension=…],p=PROOF`.
pub(super) struct ClientFinalMessage<'m> {
    pub(super) without_proof: &'m str,
    pub(super) header: Vec<u8>,
    pub(super) nonce: &'m str,
    pub(super) proof: Vec<u8>,
}

impl<'m> ClientFinalMessage<'m> {
    pub(super) fn read(message: &'m [u8]) -> Result<Self, SaslError> {
        const WRONG: SaslError = SaslError::Malformed("SCRAM: the final message is malformed");
        let text = text(message)?;
        let (without_proof, proof) = text.rsplit_once(",p=").ok_or(WRONG)?;
        let mut attributes = without_proof.split(',');
        Ok(Self {
            without_proof,
            header: attribute(attributes.next(), "c=")
                .and_then(decode)
                .ok_or(WRONG)?,
            nonce: attribute(attributes.next(), "r=").ok_or(WRONG)?,
            proof: decode(proof).ok_or(WRONG)?,
        })
    }
}

pub(super) fn text(message: &[u8]) -> Result<&str, SaslError> {
    std::str::from_utf8(message).map_err(|_error| SaslError::Malformed("SCRAM: not UTF-8"))
}

fn attribute<'m>(text: Option<&'m str>, name: &str) -> Option<&'m str> {
    text?.strip_prefix(name)
}

pub(super) fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

pub(super) fn decode(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).ok()
}

/// A name in a message has no commas and no equals signs.
pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

fn unescape(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut plain = parts.next()?.to_owned();
    for part in parts {
        let (character, rest) = match part.get(..2)? {
            "2C" => (',', &part[2..]),
            "3D" => ('=', &part[2..]),
            _ => return None,
        };
        plain.push(character);
        plain.push_str(rest);
    }
    Some(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_may_have_commas_and_equals_signs() {
        for name in ["alice", "a=b,c", "=3D", ",,", "ñ=ñ"] {
            let escaped = escape(name);
            assert!(!escaped.contains(','));
            assert_eq!(unescape(&escaped).as_deref(), Some(name));
        }
        assert_eq!(unescape("a=b"), None);
        assert_eq!(unescape("a=2"), None);
        assert_eq!(unescape("a=ñ"), None);
    }

    #[test]
    fn malformed_messages_are_refused() {
        for wrong in [
            "",
            "n",
            "n,,",
            "n,,n=a",
            "n,,n=,r=x",
            "n,,n=a,r=",
            "p=tls-unique,,n=a,r=x",
            "n,a=b,n=a,r=x",
            "n,,m=x,n=a,r=x",
            "n,x,n=a,r=x",
        ] {
            assert!(
                ClientFirstMessage::read(wrong.as_bytes()).is_err(),
                "{wrong}"
            );
        }
        let is_token = |text: &str| ClientFirstMessage::read(text.as_bytes()).map(|it| it.is_token);
        assert_eq!(is_token("n,a=a,n=a,r=x,tokenauth=true"), Ok(true));
        assert_eq!(is_token("n,,n=tokenauth=3Dtrue,r=x"), Ok(false));
        assert!(ClientFirstMessage::read(&[0xff]).is_err());
        for wrong in [
            "",
            "r=a",
            "r=a,s=!,i=1",
            "r=a,s=QQ==,i=-1",
            "r=a,s=QQ==,i=99999999999",
        ] {
            assert!(
                ServerFirstMessage::read(wrong.as_bytes()).is_err(),
                "{wrong}"
            );
        }
        for wrong in [
            "",
            "c=biws,r=x",
            "c=biws,p=QQ==",
            "r=x,c=biws,p=QQ==",
            "c=biws,r=x,p=!",
        ] {
            assert!(
                ClientFinalMessage::read(wrong.as_bytes()).is_err(),
                "{wrong}"
            );
        }
    }
}
