//! Tells the connections of a listener that the credential with which they authenticated has been revoked.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use parking_lot::Mutex;
use security::sasl::{CredentialProvider, RevocableCredential};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tracing::info;

/// Why the connections of a revoked credential are closed.
pub(super) const REVOKED: &str = "its user or delegation token was deleted";

/// Cancelled when a credential is revoked. All connections with that credential share it.
pub(super) type RevocationToken = Arc<CancellationToken>;

/// The credentials that the connections of one listener use.
#[derive(Debug, Default)]
pub(super) struct SaslSessionTable(Mutex<HashMap<RevocableCredential, RevocationToken>>);

impl SaslSessionTable {
    /// Returns `None` if the credential was revoked during the authentication.
    pub(super) fn open(
        &self,
        credential: RevocableCredential,
        accounts: &dyn CredentialProvider,
    ) -> Option<RevocableSession> {
        // The check is made under the lock, so that `revoke` cannot miss the session.
        let mut tokens = self.0.lock();
        (!accounts.is_revoked(&credential))
            .then(|| RevocableSession::new(Arc::clone(tokens.entry(credential).or_default())))
    }

    /// Ends the sessions of revoked credentials, and forgets unused credentials. Returns whether any session has ended.
    pub(super) fn revoke(&self, accounts: &dyn CredentialProvider, listener: &str) -> bool {
        let revoked: Vec<_> = {
            let mut tokens = self.0.lock();
            tokens.retain(|_, token| Arc::strong_count(token) > 1);
            let revoked = tokens.extract_if(|credential, _| accounts.is_revoked(credential));
            revoked.collect()
        };
        for (credential, token) in &revoked {
            token.cancel();
            info!(target: "audit", listener, %credential, "closed the connections of a revoked credential");
        }
        !revoked.is_empty()
    }
}

/// One active connection's subscription to the revocation of its credential.
#[derive(Debug)]
pub(super) struct RevocableSession {
    pub(super) token: RevocationToken,
    /// Waits for a child token, because every poll of a token locks it.
    revoked: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl RevocableSession {
    pub(super) fn new(token: RevocationToken) -> Self {
        let revoked = Box::pin(token.child_token().cancelled_owned());
        Self { token, revoked }
    }

    pub(super) fn poll_revoked(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.revoked.as_mut().poll(cx)
    }
}
