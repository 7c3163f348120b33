//! The credentials of SASL/SCRAM users.

use client::admin::ScramLogin;
use client::{Admin, Error, Result};
use security::sasl::Hash;
use types::ErrorCode;

/// A user's credentials. Empty if the user does not exist.
///
/// # Errors
/// The credentials cannot be described.
pub async fn credentials(admin: &Admin, user: &str) -> Result<Vec<ScramLogin>> {
    let described = admin.describe_users(Some(&[user])).await?;
    match described.into_iter().next() {
        Some((_user, Err(error))) if is_unknown_user(&error) => Ok(Vec::new()),
        Some((_user, credentials)) => credentials,
        None => Ok(Vec::new()),
    }
}

/// Deletes a user's credential for one mechanism, if there is one.
///
/// # Errors
/// The credential was not deleted, and may still be valid.
pub async fn delete_credential(admin: &Admin, user: &str, hash: Hash) -> Result<()> {
    let results = admin.delete_credentials(&[(user, hash)]).await?;
    match results.into_iter().try_for_each(|(_user, result)| result) {
        Err(error) if is_unknown_user(&error) => Ok(()),
        result => result,
    }
}

/// The other SCRAM mechanism. A password change deletes its credential, which would keep the old password valid.
#[must_use]
pub const fn other_mechanism(hash: Hash) -> Hash {
    match hash {
        Hash::Sha256 => Hash::Sha512,
        Hash::Sha512 => Hash::Sha256,
    }
}

/// Whether the error says that the cluster has no such credential.
#[must_use]
pub fn is_unknown_user(error: &Error) -> bool {
    error.code() == Some(ErrorCode::ResourceNotFound)
}
