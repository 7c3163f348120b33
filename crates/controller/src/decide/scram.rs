//! `AlterUserScramCredentials`: sets and deletes SCRAM credentials.

use std::collections::{BTreeMap, BTreeSet};

use metadata::{MetadataImage, MetadataRecord, v1};
use protocol::Str;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use security::sasl::Hash;
use security::sasl::scram::{ITERATIONS_MAX, ITERATIONS_MIN, StoredScramCredential};

use super::ControllerResult;
use super::tokens::remove_tokens_of;

/// How many users one request can change.
const USERS_MAX: usize = 10_000;
/// A server sends the salt to every client that knows the user's name.
const SALT_BYTES_MAX: usize = 1024;

/// Why a user's credentials are not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AlterScramError {
    /// The request has too many users.
    #[error("Cannot alter more than {USERS_MAX} users in a single request. Split the request.")]
    TooMany,
    /// The request has the user twice. As in Kafka, this also applies to different mechanisms.
    #[error("A user credential cannot be altered twice in the same request")]
    Twice,
    /// The user name is empty.
    #[error("Username must not be empty")]
    NoName,
    /// The mechanism is neither SCRAM-SHA-256 nor SCRAM-SHA-512.
    #[error("Unknown SCRAM mechanism")]
    Mechanism,
    /// The credential to delete does not exist.
    #[error("Attempt to delete a user credential that does not exist")]
    Missing,
    /// The iteration count is so low that the password could be guessed quickly.
    #[error("Too few iterations")]
    TooFewIterations,
    /// The iteration count is so high that authentication would take too long.
    #[error("Too many iterations")]
    TooManyIterations,
    /// The salt is longer than any that clients generate.
    #[error("The salt is longer than {SALT_BYTES_MAX} bytes")]
    Salt,
    /// The salted password is empty, so any client without a password would match.
    #[error("The salted password must not be empty")]
    NoPassword,
}

/// Decides the request, with a result for each user. One that is named twice is not changed at all.
#[must_use]
pub fn alter_scram(
    image: &MetadataImage,
    request: &AlterUserScramCredentialsRequest,
) -> ControllerResult<BTreeMap<Str, Result<(), AlterScramError>>> {
    let deletions = request.deletions.iter();
    let upsertions = request.upsertions.iter();
    let deletions = deletions.map(|it| (&it.name, Change::Delete(it)));
    let changes = deletions.chain(upsertions.map(|it| (&it.name, Change::Upsert(it))));
    if request.deletions.len() + request.upsertions.len() > USERS_MAX {
        let refused = changes.map(|(user, _change)| (user.clone(), Err(AlterScramError::TooMany)));
        return ControllerResult::only(refused.collect());
    }
    let mut results: BTreeMap<Str, Result<MetadataRecord, AlterScramError>> = BTreeMap::new();
    for (user, change) in changes {
        let result = match results.get(user) {
            Some(Err(_)) => continue,
            Some(Ok(_)) => Err(AlterScramError::Twice),
            None => change.record(image),
        };
        results.insert(user.clone(), result);
    }
    let mut records: Vec<MetadataRecord> = results.values().flatten().cloned().collect();
    // A delegation token would keep the access of a user who has lost the last credential.
    let has_one_credential = |user: &str| {
        let has = |hash| image.scram_credential(hash, user).is_some();
        has(Hash::Sha256) != has(Hash::Sha512)
    };
    let deleted_users: BTreeSet<&str> = (request.deletions.iter())
        .filter(|deletion| results.get(&deletion.name).is_some_and(Result::is_ok))
        .map(|deletion| &*deletion.name)
        .filter(|user| has_one_credential(user))
        .collect();
    if !deleted_users.is_empty() {
        records.extend(remove_tokens_of(image, &deleted_users));
    }
    let results = results.into_iter();
    ControllerResult {
        records,
        response: results
            .map(|(user, result)| (user, result.map(drop)))
            .collect(),
    }
}

/// What happens to a user.
#[derive(Clone, Copy)]
enum Change<'a> {
    Delete(&'a ScramCredentialDeletion),
    Upsert(&'a ScramCredentialUpsertion),
}

impl Change<'_> {
    fn record(self, image: &MetadataImage) -> Result<MetadataRecord, AlterScramError> {
        match self {
            Self::Delete(deletion) => {
                let hash = hash_of(&deletion.name, deletion.mechanism)?;
                if image.scram_credential(hash, &deletion.name).is_none() {
                    return Err(AlterScramError::Missing);
                }
                let removed = v1::RemoveScramCredential {
                    user: deletion.name.to_string(),
                    mechanism: hash.to_wire().into(),
                };
                Ok(removed.into())
            }
            Self::Upsert(upsertion) => upserted(upsertion),
        }
    }
}

fn upserted(upsertion: &ScramCredentialUpsertion) -> Result<MetadataRecord, AlterScramError> {
    let hash = hash_of(&upsertion.name, upsertion.mechanism)?;
    let iterations = u32::try_from(upsertion.iterations).unwrap_or(0);
    if iterations < ITERATIONS_MIN {
        return Err(AlterScramError::TooFewIterations);
    }
    if iterations > ITERATIONS_MAX {
        return Err(AlterScramError::TooManyIterations);
    }
    if upsertion.salt.len() > SALT_BYTES_MAX {
        return Err(AlterScramError::Salt);
    }
    if upsertion.salted_password.is_empty() {
        return Err(AlterScramError::NoPassword);
    }
    let salt = upsertion.salt.to_vec();
    let password = &upsertion.salted_password;
    let credential = StoredScramCredential::of_salted_password(hash, password, salt, iterations);
    Ok(v1::ScramCredential::new(&upsertion.name, hash, &credential).into())
}

fn hash_of(user: &str, mechanism: i8) -> Result<Hash, AlterScramError> {
    if user.is_empty() {
        return Err(AlterScramError::NoName);
    }
    Hash::from_wire(mechanism).ok_or(AlterScramError::Mechanism)
}
