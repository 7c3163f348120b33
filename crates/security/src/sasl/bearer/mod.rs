//! OAUTHBEARER (RFC 7628): a client shows a token that an identity provider has signed.
//!
//! ```text
//! client                                         server
//! n,,^Aauth=Bearer TOKEN^A^A     ────────────►   JsonWebKeySet, ExpectedClaims
//!                                ◄────────────   nothing, or {"status":"invalid_token"}
//! ^A                             ────────────►   the login has failed
//! ```
//!
//! Only signatures of public keys count. A token without a signature is refused, and so is one whose signature anyone
//! could make who knows the public key.

mod accounts;
mod check;
mod extensions;
mod groups;
mod keys;
mod location;
mod messages;
mod signatures;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use accounts::{UserNamePattern, is_public_provider};
pub use check::{BearerIdentity, BearerTokenError, ExpectedClaims};
pub use extensions::SaslExtensions;
pub use keys::{JsonWebKeySet, JwksError};
pub use location::{OAuthEndpoint, OAuthEndpointError};

pub(super) use messages::{ACKNOWLEDGED, BearerInitialResponse, FAILED, read_failure};
