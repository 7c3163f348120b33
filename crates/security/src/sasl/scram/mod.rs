//! SCRAM (RFC 5802, RFC 7677), without channel binding, as Kafka has it.
//!
//! ```text
//! client                                     server
//! n,,n=USER,r=NONCE            ────────────►
//!                              ◄────────────  r=NONCE+,s=SALT,i=ITERATIONS
//! c=biws,r=NONCE+,p=PROOF      ────────────►  H(PROOF ⊕ signature) = stored key?
//!                              ◄────────────  v=SIGNATURE
//! ```

mod client;
mod credential;
mod messages;
mod server;

pub use credential::{ITERATIONS_MAX, ITERATIONS_MIN, StoredScramCredential, salt};

pub(super) use client::{ScramClientFinal, ScramClientFirst};
pub(super) use server::{ScramServerFinal, ScramServerFirst};

#[cfg(test)]
mod tests;
