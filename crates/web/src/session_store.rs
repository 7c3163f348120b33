//! Authenticates users by logging in at a broker with their credentials, and keeps their sessions.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use client::Error;
use parking_lot::Mutex;
use security::Principal;
use sha2::{Digest as _, Sha256};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};
use tracing::info;

use crate::attempts::{FailedLogins, WINDOW};
use crate::credentials::{HttpCredentials, LoginMethod};
use crate::login_route::LoginRoute;
use crate::peer::HttpPeer;
use crate::user_session::UserSession;
use crate::{ApiError, AppState, NodeReadiness, Result};

/// Each has connections to every broker. A further one ends the one that was unused for longest.
const VISITS_MAX: usize = 100;
/// A session ends when it was not used for so long, or is so old.
const UNUSED_MAX: Duration = Duration::from_mins(30);
pub(crate) const AGE_MAX: Duration = Duration::from_hours(12);
/// A broker checks a session's credentials again after this time, and a password also whenever the users have changed.
const CHECK_EVERY: Duration = Duration::from_mins(1);
/// The number of tokens that brokers validate concurrently.
const TOKEN_LOGINS_MAX: usize = 32;

/// The sessions of logged-in users, and recent login failures.
#[derive(Debug)]
pub(crate) struct SessionStore {
    /// Neither this lock nor that of `failures` is held across an await.
    inside: Arc<Mutex<Inside>>,
    failures: Mutex<FailedLogins>,
    /// Serializes logins, so that guessing passwords in parallel gains nothing.
    turn: Arc<Semaphore>,
    /// Tokens cannot be guessed, so they neither wait for passwords nor delay them. Equal tokens use the same semaphore,
    /// and therefore log in once.
    token_turns: [Arc<Semaphore>; TOKEN_LOGINS_MAX],
}

impl Default for SessionStore {
    fn default() -> Self {
        Self {
            inside: Arc::default(),
            failures: Mutex::default(),
            turn: Arc::new(Semaphore::new(1)),
            token_turns: std::array::from_fn(|_| Arc::new(Semaphore::new(1))),
        }
    }
}

#[derive(Debug, Default)]
struct Inside {
    sessions: HashMap<Key, Entry>,
    /// Whether the task runs that ends unused sessions. An idle node has none.
    is_swept: bool,
}

/// Secrets are kept as hashes, so that the time of a lookup tells nothing of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Key {
    Anonymous,
    Token([u8; 32]),
    Credentials([u8; 32]),
}

impl Key {
    fn token(token: &str) -> Self {
        Self::Token(Sha256::digest(token).into())
    }
}

#[derive(Debug)]
struct Entry {
    session: Arc<UserSession>,
    began: Instant,
    used: Instant,
    checked: Instant,
    /// The node's credential version before the last check.
    checked_version: Option<u64>,
    /// When the user's bearer token expires.
    expires: Option<Instant>,
}

impl Entry {
    fn is_over(&self) -> bool {
        self.used.elapsed() > UNUSED_MAX
            || self.began.elapsed() > AGE_MAX
            || self.expires.is_some_and(|at| at <= Instant::now())
    }
}

impl SessionStore {
    /// The session of all users of a cluster without logins.
    pub(crate) async fn anonymous(
        &self,
        app: &AppState,
        route: &LoginRoute,
    ) -> Result<Arc<UserSession>> {
        if let Some(session) = self.find(app, Key::Anonymous).await {
            return Ok(session);
        }
        let client = route
            .connect(app.config(), app.node(), None)
            .await
            .map_err(|error| app.explain(error))?;
        Ok(self.keep(Key::Anonymous, UserSession::new(None, &client), None, None))
    }

    /// The session of a program that presents its credentials with each request.
    pub(crate) async fn by_credentials(
        &self,
        app: &AppState,
        peer: &HttpPeer,
        credentials: &HttpCredentials,
    ) -> Result<Arc<UserSession>> {
        let digest = credentials.digest();
        let is_repeated = peer.accepted_credentials.lock().take() == Some(digest);
        // To compare a password with those of open sessions is a guess too, so a blocked address has to wait for it.
        if !is_repeated && let Err(blocked) = self.check_failures(app, peer, credentials) {
            let wait = self
                .failures
                .lock()
                .next_turn(peer.address, app.clock().monotonic());
            sleep(wait.ok_or(blocked)?).await;
        }
        let session = match self.find(app, Key::Credentials(digest)).await {
            Some(session) => session,
            None => {
                self.log_in(app, peer, credentials, Key::Credentials(digest))
                    .await?
            }
        };
        *peer.accepted_credentials.lock() = Some(digest);
        Ok(session)
    }

    /// Begins a browser's session, and returns its token.
    pub(crate) async fn open_session(
        &self,
        app: &AppState,
        peer: &HttpPeer,
        credentials: &HttpCredentials,
    ) -> Result<(String, Arc<UserSession>)> {
        self.check_failures(app, peer, credentials)?;
        let token = URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>());
        let session = self
            .log_in(app, peer, credentials, Key::token(&token))
            .await?;
        Ok((token, session))
    }

    /// A browser's session, unless it has ended.
    pub(crate) async fn by_token(&self, app: &AppState, token: &str) -> Option<Arc<UserSession>> {
        self.find(app, Key::token(token)).await
    }

    /// Ends a browser's session.
    pub(crate) fn close_session(&self, token: &str) {
        self.inside.lock().sessions.remove(&Key::token(token));
    }

    fn check_failures(
        &self,
        app: &AppState,
        peer: &HttpPeer,
        credentials: &HttpCredentials,
    ) -> Result<()> {
        let now = app.clock().monotonic();
        if credentials.method != LoginMethod::Password
            || self.failures.lock().may_try(peer.address, credentials, now)
        {
            return Ok(());
        }
        let message = format!("too many failed logins from {}", peer.address);
        let hint = format!("try again in {} seconds", WINDOW.as_secs());
        Err(ApiError::new(StatusCode::TOO_MANY_REQUESTS, message).hint(hint))
    }

    /// Waits for its turn, and has a broker check the credentials.
    async fn log_in(
        &self,
        app: &AppState,
        peer: &HttpPeer,
        credentials: &HttpCredentials,
        key: Key,
    ) -> Result<Arc<UserSession>> {
        let turn = if credentials.method == LoginMethod::Token {
            &self.token_turns[usize::from(credentials.digest()[0]) % TOKEN_LOGINS_MAX]
        } else {
            &self.turn
        };
        let turn = Arc::clone(turn).acquire_owned().await;
        self.check_failures(app, peer, credentials)?;
        // A request with the same credentials may have been before this one.
        if let Some(session) = self.find(app, key).await {
            return Ok(session);
        }
        let (app, peer, credentials) = (app.clone(), peer.clone(), credentials.clone());
        // It goes on if the caller leaves: one that left whenever the answer is late would guess without being counted.
        let asking = tokio::spawn(async move {
            let _turn = turn;
            app.sessions()
                .ask_broker(&app, &peer, &credentials, key)
                .await
        });
        asking.await?
    }

    async fn ask_broker(
        &self,
        app: &AppState,
        peer: &HttpPeer,
        credentials: &HttpCredentials,
        key: Key,
    ) -> Result<Arc<UserSession>> {
        let (method, version) = (credentials.method, app.node().credential_version());
        let route = app.login_route(Some(credentials));
        let connected = route
            .connect(app.config(), app.node(), Some(credentials))
            .await;
        let is_rejected = matches!(connected, Err(Error::LoginRefused { .. }));
        let rejection = match method {
            // No broker is asked about an empty name or password.
            LoginMethod::Password
                if is_rejected || credentials.user.is_empty() || credentials.secret.is_empty() =>
            {
                Some("wrong name or password")
            }
            LoginMethod::Token if is_rejected => {
                Some("the token was rejected; see the broker's log for the reason")
            }
            _ => None,
        };
        if let Some(message) = rejection {
            if method == LoginMethod::Password {
                self.failures
                    .lock()
                    .add(peer.address, credentials, app.clock().monotonic());
            }
            // The broker's own line names this node as the host.
            info!(target: "audit", host = %peer.address, "HTTP authentication failed");
            return Err(ApiError::new(StatusCode::UNAUTHORIZED, message));
        }
        let client = connected.map_err(|error| match method {
            LoginMethod::Certificate if app.node().readiness() == NodeReadiness::Ready => {
                let refusal = ApiError::new(
                    StatusCode::SERVICE_UNAVAILABLE,
                    format!(
                        "this node cannot act on behalf of the certificate's principal: {error}"
                    ),
                );
                refusal.hint(
                    "the broker must trust the node's own certificate, and super.users \
                     must list its principal",
                )
            }
            _ => app.explain(error),
        })?;
        let (user, lifetime) = if method == LoginMethod::Token {
            let now_ms = app.clock().wall_ms();
            let identity = route
                .identity_of(app.config(), &credentials.secret, now_ms)
                .ok_or_else(ApiError::log_in)?;
            let left_ms = u64::try_from(identity.expires_ms.saturating_sub(now_ms)).unwrap_or(0);
            let user = identity.into_principal();
            (user, Some(Duration::from_millis(left_ms)))
        } else {
            (Principal::user(&credentials.user), None)
        };
        let groups = user.logged_groups().map(tracing::field::display);
        info!(target: "audit", user = ?user.name(), groups, host = %peer.address, ?method, "logged in over HTTP");
        Ok(self.keep(
            key,
            UserSession::new(Some((user, credentials.clone())), &client),
            lifetime,
            version,
        ))
    }

    async fn find(&self, app: &AppState, key: Key) -> Option<Arc<UserSession>> {
        let version = app.node().credential_version();
        let (session, is_due) = {
            let mut inside = self.inside.lock();
            let entry = inside.sessions.get_mut(&key).filter(|it| !it.is_over())?;
            entry.used = Instant::now();
            let credentials = entry.session.credentials.as_ref();
            let has_password =
                credentials.is_some_and(|login| login.method == LoginMethod::Password);
            (
                Arc::clone(&entry.session),
                entry.checked.elapsed() > CHECK_EVERY
                    || (has_password && entry.checked_version != version),
            )
        };
        if is_due && session.user.is_some() {
            // Only a refusal ends the session: while no broker answers, metrics are needed most.
            let again = Box::pin(session.admin.client().connect_again()).await;
            let mut inside = self.inside.lock();
            if let Err(Error::LoginRefused { .. }) = again {
                inside.sessions.remove(&key);
            }
            let entry = inside.sessions.get_mut(&key)?;
            (entry.checked, entry.checked_version) = (Instant::now(), version);
        }
        Some(session)
    }

    fn keep(
        &self,
        key: Key,
        session: UserSession,
        lifetime: Option<Duration>,
        checked_version: Option<u64>,
    ) -> Arc<UserSession> {
        let (session, now) = (Arc::new(session), Instant::now());
        let mut inside = self.inside.lock();
        if inside.sessions.len() >= VISITS_MAX {
            // The user's own sessions go first, so that one who logs in again and again ends no
            // session of others.
            let order = |entry: &Entry| (entry.session.user != session.user, entry.used);
            let oldest = inside.sessions.iter().min_by_key(|(_, entry)| order(entry));
            if let Some(oldest) = oldest.map(|(key, _)| *key) {
                inside.sessions.remove(&oldest);
            }
        }
        let entry = Entry {
            session: Arc::clone(&session),
            began: now,
            used: now,
            checked: now,
            checked_version,
            expires: lifetime.and_then(|lifetime| now.checked_add(lifetime)),
        };
        inside.sessions.insert(key, entry);
        if !std::mem::replace(&mut inside.is_swept, true) {
            tokio::spawn(sweep(Arc::clone(&self.inside)));
        }
        session
    }
}

/// Closes the connections of sessions that are over, until none is left.
async fn sweep(inside: Arc<Mutex<Inside>>) {
    loop {
        sleep(CHECK_EVERY).await;
        let mut inside = inside.lock();
        inside.sessions.retain(|_, entry| !entry.is_over());
        if inside.sessions.is_empty() {
            inside.is_swept = false;
            return;
        }
    }
}
