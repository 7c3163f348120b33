//! Users who log in with SCRAM: the cluster keeps their credentials.

use protocol::Str;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ScramCredentialDeletion,
    ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials::{
    CredentialInfo, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    UserName,
};
use security::sasl::Hash;
use types::ErrorCode;

use super::{Admin, text};
use crate::{Error, Result};

/// How a user can log in. The cluster tells nothing that follows from the password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[doc(alias = "ScramCredentialInfo")]
pub struct ScramLogin {
    /// The hash function of the mechanism: a user has a credential for each.
    pub hash: Hash,
    /// How often the password is hashed.
    pub iterations: i32,
}

/// Results by user.
type ByUser<T> = Vec<(String, Result<T>)>;

impl Admin {
    /// How these users, or all, can log in. A named user without credentials is refused with `RESOURCE_NOT_FOUND`.
    ///
    /// # Errors
    /// The request as a whole failed.
    pub async fn describe_users(&self, names: Option<&[&str]>) -> Result<ByUser<Vec<ScramLogin>>> {
        let name = |name: &&str| UserName {
            name: Str::from(*name),
        };
        // An empty list means all. Without a list, Kafka 4.4 gives no answer to those who may not ask.
        let request = DescribeUserScramCredentialsRequest {
            users: Some(names.unwrap_or_default().iter().map(name).collect()),
        };
        let check = |response: &DescribeUserScramCredentialsResponse| {
            let message = text(response.error_message.as_ref());
            Error::check(response.error_code, message.as_deref(), || {
                "describe users".to_owned()
            })
        };
        let response = self.query(request, check).await?;
        check(&response)?;
        let described = response.results.iter().map(|result| {
            let message = text(result.error_message.as_ref());
            let what = || format!("user {}", result.user);
            let checked = Error::check(result.error_code, message.as_deref(), what);
            let logins = || {
                let mut logins: Vec<_> = result.credential_infos.iter().filter_map(login).collect();
                // Kafka tells them in any order.
                logins.sort_by_key(|login| login.hash);
                logins
            };
            (result.user.to_string(), checked.map(|()| logins()))
        });
        let mut described: ByUser<_> = described.collect();
        described.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(described)
    }

    /// Sets a user's password for one mechanism. The password itself stays here: brokers get what follows from it.
    ///
    /// # Errors
    /// The cluster refuses it.
    pub async fn set_password(&self, user: &str, login: ScramLogin, password: &str) -> Result<()> {
        let ScramLogin { hash, iterations } = login;
        let salt = security::sasl::scram::salt(&rand::random::<[u8; 32]>());
        let times = u32::try_from(iterations).unwrap_or_default().max(1);
        let (password, own) = (password.to_owned(), salt.clone());
        let salting =
            tokio::task::spawn_blocking(move || hash.salted_password(&password, &own, times));
        let salted_password = salting.await.map_err(|_stopped| Error::Closed)?;
        let request = AlterUserScramCredentialsRequest {
            deletions: Vec::new(),
            upsertions: vec![ScramCredentialUpsertion {
                name: Str::from(user),
                mechanism: hash.to_wire(),
                iterations,
                salt: salt.into(),
                salted_password: salted_password.into(),
            }],
        };
        let altered = self.alter_credentials(request).await?;
        altered.into_iter().try_for_each(|(_user, result)| result)
    }

    /// Deletes credentials, with a result for each.
    ///
    /// # Errors
    /// A request as a whole failed.
    pub async fn delete_credentials(&self, credentials: &[(&str, Hash)]) -> Result<ByUser<()>> {
        let mut results = Vec::new();
        // As in Kafka, one request cannot change two credentials of one user.
        for hash in [Hash::Sha256, Hash::Sha512] {
            let meant = credentials.iter().filter(|(_user, its)| *its == hash);
            let deletion = |(user, hash): &(&str, Hash)| ScramCredentialDeletion {
                name: Str::from(*user),
                mechanism: hash.to_wire(),
            };
            let request = AlterUserScramCredentialsRequest {
                deletions: meant.map(deletion).collect(),
                upsertions: Vec::new(),
            };
            if !request.deletions.is_empty() {
                results.extend(self.alter_credentials(request).await?);
            }
        }
        Ok(results)
    }

    async fn alter_credentials(
        &self,
        request: AlterUserScramCredentialsRequest,
    ) -> Result<ByUser<()>> {
        let is_deletion = !request.deletions.is_empty();
        let answered = self.order(request, |_response| Ok(())).await?;
        let AlterUserScramCredentialsResponse { results, .. } = &answered.response;
        let altered = results.iter().map(|result| {
            // An earlier try may have deleted it.
            let code = match is_deletion {
                true => answered.code(result.error_code, ErrorCode::ResourceNotFound),
                false => result.error_code,
            };
            let message = text(result.error_message.as_ref());
            let checked =
                Error::check(code, message.as_deref(), || format!("user {}", result.user));
            (result.user.to_string(), checked)
        });
        Ok(altered.collect())
    }
}

/// `None` for mechanisms that this version does not know.
fn login(info: &CredentialInfo) -> Option<ScramLogin> {
    Some(ScramLogin {
        hash: Hash::from_wire(info.mechanism)?,
        iterations: info.iterations,
    })
}
