//! The secret with which a broker opens a stream to another. It comes from the metadata log, which clients cannot read.

use std::fmt;
use std::hint::black_box;

use types::Uuid;

/// The incarnation id of the follower's registration: sixteen random bytes, new at each start of a broker. They are in
/// the metadata log, which controllers send only to brokers, and in no response to a client. So a leader has the token
/// as soon as it knows the follower's address, and the follower knows its own.
#[derive(Clone, Copy)]
pub struct IncarnationToken([u8; 16]);

impl IncarnationToken {
    /// The token of the follower that is registered with this incarnation id.
    #[must_use]
    pub const fn of(incarnation: Uuid) -> Self {
        Self(*incarnation.as_bytes())
    }

    pub(crate) const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    pub(crate) const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }
}

/// Compares in constant time, so that the time of a refusal does not show how many bytes were right.
impl PartialEq for IncarnationToken {
    fn eq(&self, other: &Self) -> bool {
        let pairs = self.0.iter().zip(&other.0);
        let difference = pairs.fold(0, |difference, (a, b)| black_box(difference | (a ^ b)));
        difference == 0
    }
}

impl Eq for IncarnationToken {}

/// Never prints the token, so that it does not get into logs.
impl fmt::Debug for IncarnationToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_the_same_only_if_all_of_it_is_and_is_never_printed() {
        let token = IncarnationToken([7; 16]);
        assert_eq!(token, IncarnationToken([7; 16]));
        for i in 0..16 {
            let mut other = [7; 16];
            other[i] = 6;
            assert_ne!(token, IncarnationToken(other));
        }
        assert_eq!(format!("{token:?}"), "Token");
    }
}
