//! PLAIN (RFC 4616): `[authorization id] NUL user NUL password`.

use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use super::SaslError;

/// The credentials in a client's PLAIN message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct PlainMessage<'m> {
    pub(super) user: &'m str,
    pub(super) password: &'m str,
}

impl<'m> PlainMessage<'m> {
    pub(super) fn read(message: &'m [u8]) -> Result<Self, SaslError> {
        let text = std::str::from_utf8(message);
        let text =
            text.map_err(|_error| SaslError::Malformed("PLAIN: the message is not UTF-8"))?;
        let parts: Vec<&str> = text.split('\0').collect();
        let &[acts_as, user, password] = parts.as_slice() else {
            return Err(SaslError::Malformed(
                "PLAIN: the message does not have three parts",
            ));
        };
        if user.is_empty() || password.is_empty() {
            return Err(SaslError::Malformed(
                "PLAIN: the user name or the password is empty",
            ));
        }
        if !acts_as.is_empty() && acts_as != user {
            return Err(SaslError::Malformed(
                "PLAIN: the authorization ID must match the user name",
            ));
        }
        Ok(Self { user, password })
    }

    pub(super) fn write(self) -> Vec<u8> {
        format!("\0{}\0{}", self.user, self.password).into_bytes()
    }
}

/// Compares two passwords in a time that tells nothing of them.
#[must_use]
pub fn is_same_secret(one: &str, other: &str) -> bool {
    let (one, other) = (
        Sha256::digest(one.as_bytes()),
        Sha256::digest(other.as_bytes()),
    );
    one.ct_eq(&other).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_has_three_parts_and_names_one_user() {
        for right in ["\0alice\0secret", "alice\0alice\0secret"] {
            let claim = PlainMessage::read(right.as_bytes()).expect("a claim");
            assert_eq!((claim.user, claim.password), ("alice", "secret"));
        }
        for wrong in [
            "bob\0alice\0x",
            "\0alice",
            "\0alice\0x\0y",
            "\0\0x",
            "\0alice\0",
            "",
        ] {
            assert!(
                matches!(
                    PlainMessage::read(wrong.as_bytes()),
                    Err(SaslError::Malformed(_))
                ),
                "{wrong:?}"
            );
        }
    }
}
