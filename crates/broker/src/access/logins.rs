//! SASL authentication. PLAIN users come from the listener's JAAS configuration, SCRAM users and delegation tokens from
//! the metadata, the keys for OAUTHBEARER from an OIDC identity provider, and those for GSSAPI from a keytab.

use std::collections::{BTreeMap, HashMap};
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use config::kerberos::KerberosServerConfig;
use config::oauthbearer::{ALLOWED_USERS, GROUPS_CLAIM, OAuthBearerConfig};
use config::sasl::SaslServerConfig;
use config::server::{ListenerConfig, ServerConfig};
use net::kerberos::KerberosAcceptor;
use net::login::{IdentityProvider, JwksRefreshSchedule, RemoteDocument};
use net::server::SaslAuthenticator;
use net::tls::TlsConfigError;
use parking_lot::Mutex;
use rpc::transport::should_log;
use security::Principal;
use security::acl::{Acl, Permission};
use security::sasl::bearer::BearerIdentity;
use security::sasl::scram::StoredScramCredential;
use security::sasl::{
    AcceptedTicket, AuthenticatedUser, CredentialProvider, Hash, RevocableCredential, SaslError,
    SaslMechanism, is_same_secret,
};
use security::token::TokenInformation;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use crate::broker_core::BrokerCore;
use crate::error::BrokerError;
use crate::random::random;

/// A listener's PLAIN users with their passwords.
pub(crate) type PlainUsers = Arc<Mutex<BTreeMap<String, String>>>;

/// Checks a listener's keytab, and the settings with which it reaches its identity provider. Blocks.
///
/// # Errors
/// [`BrokerError::Certificate`], [`BrokerError::Kerberos`].
pub(crate) fn check(config: &ServerConfig, listener: &ListenerConfig) -> Result<(), BrokerError> {
    let logins = config.logins.get(&listener.name);
    if let Some(kerberos) = logins.and_then(|logins| logins.kerberos.as_ref()) {
        let failed = |reason| BrokerError::Kerberos(listener.name.clone(), reason);
        acceptor(kerberos).check(&kerberos.rules).map_err(failed)?;
    }
    let Some(tokens) = logins.and_then(|logins| logins.tokens.as_ref()) else {
        return Ok(());
    };
    let checked = keys(tokens).and_then(|keys| keys.check());
    checked.map_err(|mut source| {
        source.reason += "; for OAUTHBEARER, the ssl keys are options of OAuthBearerLoginModule in sasl.jaas.config";
        BrokerError::Certificate {
            listener: listener.name.clone(),
            source,
        }
    })
}

/// The SASL authenticator for the listener with this name.
pub(crate) fn gate(
    state: &Arc<BrokerCore>,
    listener: &str,
    logins: &SaslServerConfig,
    passwords: PlainUsers,
) -> SaslAuthenticator {
    let has_scram = |it: &SaslMechanism| matches!(it, SaslMechanism::Scram(_));
    let has_delegations = state.config.tokens.delegation_token_secret_key.is_some()
        && logins.mechanisms.iter().any(has_scram);
    let has_tokens = logins.tokens.is_some() || has_delegations;
    SaslAuthenticator {
        mechanisms: logins.mechanisms.clone(),
        accounts: Arc::new(Users {
            state: Arc::clone(state),
            passwords,
            own_user: state
                .config
                .node_logins
                .get(listener)
                .map(|login| Principal::user(&login.user)),
            secret: random(),
            token_keys: Mutex::default(),
            kerberos: logins.kerberos.clone(),
            issuer: logins
                .tokens
                .as_ref()
                .and_then(|it| Issuer::new(listener, it)),
        }),
        failure_delay: logins.failure_delay,
        // Sessions end with their tokens at the latest.
        session_max: logins.session_max.or(has_tokens.then_some(Duration::MAX)),
    }
}

fn acceptor(config: &KerberosServerConfig) -> KerberosAcceptor<'_> {
    KerberosAcceptor {
        principal: &config.principal,
        keytab: &config.keytab,
    }
}

fn keys(tokens: &OAuthBearerConfig) -> Result<RemoteDocument, TlsConfigError> {
    RemoteDocument::new(tokens.keys.clone(), &tokens.trust)
}

/// An identity provider whose keys are fetched as long as the listener is served.
struct Issuer {
    provider: Arc<IdentityProvider>,
    listener: String,
    has_seen_groups: AtomicBool,
    _following: AbortOnDropHandle<Infallible>,
}

impl Issuer {
    /// Returns `None` if the settings are invalid, which [`check`] has reported at startup.
    fn new(listener: &str, tokens: &OAuthBearerConfig) -> Option<Self> {
        let schedule = JwksRefreshSchedule {
            refresh: tokens.refresh,
            backoff: tokens.backoff,
            backoff_max: tokens.backoff_max,
        };
        let provider = IdentityProvider::new(keys(tokens).ok()?, schedule, tokens.expected.clone());
        let provider = Arc::new(provider);
        let (following, name) = (Arc::clone(&provider), listener.to_owned());
        let following = tokio::spawn(async move { following.follow(&name).await });
        Some(Self {
            provider,
            listener: listener.to_owned(),
            has_seen_groups: AtomicBool::new(false),
            _following: AbortOnDropHandle::new(following),
        })
    }

    /// If the groups claim is unset or misspelled, no token has groups, and their members escape DENY ACLs.
    fn warn_of_missing_groups(&self, identity: &BearerIdentity, state: &BrokerCore) {
        let denies_group =
            |acl: &Acl| acl.permission == Permission::Deny && acl.principal.group_name().is_some();
        if !identity.groups.is_empty() {
            self.has_seen_groups.store(true, Ordering::Relaxed);
        } else if !self.has_seen_groups.load(Ordering::Relaxed)
            // This also limits the search of all ACLs to one a minute.
            && should_log(&self.listener, GROUPS_CLAIM)
            && state.image().acls().iter().any(denies_group)
        {
            warn!(
                listener = %self.listener,
                check = GROUPS_CLAIM,
                "groups have DENY ACLs, but no token on this listener has had groups"
            );
        }
    }
}

/// The users of a listener.
struct Users {
    state: Arc<BrokerCore>,
    passwords: PlainUsers,
    /// The user as which this broker authenticates to the others on this listener.
    own_user: Option<Principal>,
    /// The seed for the fake SCRAM credentials of unknown users, while the cluster has no real user.
    secret: [u8; 32],
    token_keys: Mutex<TokenKeys>,
    kerberos: Option<KerberosServerConfig>,
    issuer: Option<Issuer>,
}

/// A cache of the SCRAM credentials of delegation tokens, because deriving them takes milliseconds.
type TokenKeys = HashMap<(Hash, Arc<str>), StoredScramCredential>;

impl Users {
    /// The SCRAM credential of a token. It has the salt of an unknown user, which hides whether the token exists.
    /// Returns `None` if the node has no `delegation.token.secret.key`, or a different one.
    fn keys_of(&self, hash: Hash, token: &TokenInformation) -> Option<StoredScramCredential> {
        let key = (hash, Arc::clone(&token.id));
        if let Some(known) = self.token_keys.lock().get(&key) {
            return Some(known.clone());
        }
        let secret = self
            .state
            .config
            .tokens
            .delegation_token_secret_key
            .as_ref()?;
        let StoredScramCredential {
            salt, iterations, ..
        } = self.unknown(hash, &token.id);
        let credential = secret.credential_of(hash, token, salt, iterations)?;
        let image = self.state.image();
        let mut keys = self.token_keys.lock();
        // The cache has room for both hashes of each token, and for as many entries of removed tokens.
        if keys.len() >= 4 * image.token_count().max(1) {
            keys.retain(|(_, id), _| image.token(id).is_some());
        }
        keys.insert(key, credential.clone());
        Some(credential)
    }

    /// A fake SCRAM credential for a user or token that does not exist.
    fn unknown(&self, hash: Hash, name: &str) -> StoredScramCredential {
        let image = self.state.image();
        // All brokers have the same users, so they make up the same salt, and ask for the iterations of a real user.
        let mut users = image.scram_credentials();
        let Some((_, _, first)) = users.next() else {
            return StoredScramCredential::decoy(hash, name, &self.secret);
        };
        StoredScramCredential {
            iterations: first.iterations,
            ..StoredScramCredential::decoy(hash, name, &first.server_key)
        }
    }
}

impl CredentialProvider for Users {
    fn has_password(&self, user: &str, password: &str) -> bool {
        let passwords = self.passwords.lock();
        let known = passwords.get(user);
        // An unknown user takes as long as a known one.
        let is_same = is_same_secret(known.map_or("", String::as_str), password);
        known.is_some() && is_same
    }

    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
        match self.state.image().scram_credential(hash, user) {
            Some(credential) => (**credential).clone(),
            None => self.unknown(hash, user),
        }
    }

    fn delegation(
        &self,
        hash: Hash,
        id: &str,
    ) -> (StoredScramCredential, Option<AuthenticatedUser>) {
        let image = self.state.image();
        let now_ms = self.state.clock.wall_ms();
        let token = image.token(id).filter(|token| !token.has_expired(now_ms));
        let known = token.and_then(|token| Some((self.keys_of(hash, token)?, token)));
        let Some((credential, token)) = known else {
            return (self.unknown(hash, id), None);
        };
        let expires_ms = token.expires_ms.min(token.expires_at_the_latest_ms);
        let id = Arc::clone(&token.id);
        let user = AuthenticatedUser {
            principal: token.owner.clone(),
            expires_ms: Some(expires_ms),
            credential: Some(RevocableCredential::DelegationToken { id, expires_ms }),
        };
        (credential, Some(user))
    }

    fn bearer(&self, token: &str) -> Result<BearerIdentity, SaslError> {
        let unconfigured =
            || SaslError::Token("no OIDC identity provider is configured".to_owned());
        let issuer = self.issuer.as_ref().ok_or_else(unconfigured)?;
        let identity = issuer.provider.check(token, self.state.clock.wall_ms())?;
        // The configuration does not reveal a public issuer if it accepts any issuer, with keys from a file.
        if identity.is_public && self.state.config.access.is_none() {
            let reason = format!(
                "without an authorizer, a public issuer needs {ALLOWED_USERS}, and Google the claim hd"
            );
            return Err(SaslError::Token(reason));
        }
        issuer.warn_of_missing_groups(&identity, &self.state);
        Ok(identity)
    }

    fn kerberos(&self, ticket: &[u8]) -> Result<AcceptedTicket, SaslError> {
        let config = self.kerberos.as_ref().ok_or(SaslError::Invalid)?;
        acceptor(config).accept(ticket, &config.rules)
    }

    fn is_revoked(&self, credential: &RevocableCredential) -> bool {
        let image = self.state.image();
        match credential {
            RevocableCredential::Plain(user) => !self.passwords.lock().contains_key(user),
            RevocableCredential::Scram(hash, user) => image.scram_credential(*hash, user).is_none(),
            RevocableCredential::DelegationToken { id, expires_ms } => image
                .token(id)
                .is_none_or(|token| token.expires_ms < *expires_ms),
        }
    }

    fn is_own_user(&self, principal: &Principal) -> bool {
        self.own_user.as_ref() == Some(principal)
    }
}

/// Prints no passwords.
impl fmt::Debug for Users {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Users").finish_non_exhaustive()
    }
}
