//! Extracts the authenticated user of a request.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use client::{Admin, Client, Producer};
use futures_util::future::{Either, select};
use inspect::ClusterSnapshot;
use inspect::survey::{ANSWER_WITHIN, within};
use registry::{RegistryRequest, RegistryResponse};
use security::Principal;
use security::acl::{Operation, ResourceKind};

use crate::authorization::UserAuthorization;
use crate::credentials::{self, HttpCredentials, LoginMethod};
use crate::login_route::LoginRoute;
use crate::peer::HttpPeer;
use crate::user_session::{SnapshotFreshness, UserSession, for_records};
use crate::{ApiError, AppState, Result};

/// The user of a request, with a session that acts for this user. As a handler's argument it
/// rejects requests that are not authenticated.
#[derive(Clone, Debug)]
pub struct RequestUser {
    app: AppState,
    session: Arc<UserSession>,
    peer: HttpPeer,
}

impl RequestUser {
    /// The user that these headers name, if that user may come in from there.
    pub(crate) async fn admit(
        app: &AppState,
        peer: &HttpPeer,
        headers: &HeaderMap,
    ) -> Result<Self> {
        let session = match logged_in(app, peer, headers).await? {
            Some(session) => session,
            None => {
                app.sessions()
                    .anonymous(app, &app.login_route_from(peer, None))
                    .await?
            }
        };
        UserAuthorization::of(app, session.principal.clone(), peer.address)?.check_host()?;
        let (app, peer) = (app.clone(), peer.clone());
        Ok(Self { app, session, peer })
    }

    /// The name that was given at the login; `None` where there are no logins.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.session.user.as_deref()
    }

    /// Asks brokers as this user, who sees and changes no more than with kcli.
    #[must_use]
    pub fn admin(&self) -> &Admin {
        &self.session.admin
    }

    /// Runs a query that brokers forward to the controller. It fails before its timeout if the quorum is unavailable.
    pub(crate) async fn query_controller<T, F: Future<Output = client::Result<T>>>(
        &self,
        timeout: Duration,
        query: impl FnOnce(Admin) -> F,
    ) -> Result<T> {
        let query = Box::pin(query(self.admin().clone()));
        let query = Box::pin(within(timeout, "query the active controller", query));
        let quorum_loss = Box::pin(async {
            tokio::time::sleep(ANSWER_WITHIN).await;
            let snapshot = self.cluster_snapshot(SnapshotFreshness::Recent).await;
            if !snapshot.is_ok_and(|snapshot| is_quorum_lost(&snapshot)) {
                pending::<()>().await;
            }
        });
        match select(query, quorum_loss).await {
            Either::Left((result, _)) => Ok(result?),
            Either::Right(((), _)) => Err(ApiError::no_quorum()),
        }
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.peer.is_encrypted
    }

    pub(crate) fn rights(&self) -> Result<UserAuthorization> {
        UserAuthorization::of(&self.app, self.principal(), self.peer.address)
    }

    pub(crate) fn may_read_group(&self, group: &str) -> Result<bool> {
        Ok(self
            .rights()?
            .authorizer()
            .authorize(Operation::Read, ResourceKind::Group, group))
    }

    /// The brokers with offline partitions of `__consumer_offsets` or `__transaction_state`, each with a reason. Brokers
    /// omit the groups or transactions of such partitions from their lists without an error.
    pub(crate) fn lost_coordinators(&self, state_topic: &str) -> Vec<(i32, String)> {
        let replicas = BTreeSet::from_iter(self.app.node().offline_replicas(state_topic));
        let reason = || format!("its partitions of {state_topic} are offline");
        replicas.into_iter().map(|node| (node, reason())).collect()
    }

    pub(crate) fn has_registry(&self) -> bool {
        !self.app.config().http.registry.is_empty()
    }

    /// What the schema registry replies to this user.
    pub(crate) async fn ask_registry(&self, call: RegistryRequest) -> Result<RegistryResponse> {
        let (node, user) = (self.app.node(), self.principal());
        let reply = node.ask_registry(user, self.peer.address, call).await;
        let reply = reply.and_then(|it| serde_json::from_slice(&it).ok());
        reply.ok_or_else(|| ApiError::starting(node.readiness()))
    }

    pub(crate) fn principal(&self) -> Principal {
        self.session.principal.clone()
    }

    /// The bearer token of this request.
    pub(crate) fn token(&self) -> Option<&HttpCredentials> {
        let credentials = self.session.credentials.as_ref();
        credentials.filter(|credentials| credentials.method == LoginMethod::Token)
    }

    /// The listener that has accepted the bearer token.
    pub(crate) fn token_listener(&self) -> Option<String> {
        let route = self.app.login_route(Some(self.token()?));
        route.login_listener().map(str::to_owned)
    }

    /// A client for a REST consumer. Renewing its token does not affect the session, which stands for one token.
    pub(crate) async fn consumer_client(&self) -> client::Result<Client> {
        let (app, token) = (&self.app, self.token());
        let client = if token.is_some() {
            app.login_route(token)
                .connect(app.config(), app.node(), token)
                .await?
        } else {
            self.admin().client().clone()
        };
        for_records(&client).await
    }

    /// The producer that all requests of this user to the REST proxy share.
    pub(crate) async fn producer(&self) -> client::Result<&Producer> {
        self.session.producer().await
    }

    /// Brokers, partitions, disks and the quorum, as this user sees them.
    pub(crate) async fn cluster_snapshot(
        &self,
        age: SnapshotFreshness,
    ) -> Result<Arc<ClusterSnapshot>> {
        let offset = || self.app.node().metadata_offset();
        let snapshot = self.session.cluster_snapshot(age, offset).await;
        snapshot.map_err(|error| self.app.explain(error))
    }
}

impl FromRequestParts<AppState> for RequestUser {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &AppState) -> Result<Self> {
        let peer = HttpPeer::from_request_parts(parts, app).await?;
        Self::admit(app, &peer, &parts.headers).await
    }
}

fn is_quorum_lost(snapshot: &ClusterSnapshot) -> bool {
    match &snapshot.quorum {
        Some(Ok(quorum)) => quorum.leader_id < 0,
        Some(Err(failure)) => failure.is_silent,
        None => false,
    }
}

/// The session of the user that a request names; `None` where no login is needed.
pub(crate) async fn logged_in(
    app: &AppState,
    peer: &HttpPeer,
    headers: &HeaderMap,
) -> Result<Option<Arc<UserSession>>> {
    if let Some(token) = credentials::token(headers, app.node_id())
        && let Some(session) = app.sessions().by_token(app, token).await
        && matches!(
            app.login_route_from(peer, session.credentials.as_ref()),
            LoginRoute::LogIn(..)
        )
    {
        return Ok(Some(session));
    }
    if let Some(sign_on) = app.single_sign_on()
        && let Some(session) = sign_on.session(app, peer, headers).await?
    {
        return Ok(Some(session));
    }
    let credentials = HttpCredentials::of(headers, peer);
    let method = credentials.as_ref().map(|credentials| credentials.method);
    let route = app.login_route_from(peer, credentials.as_ref());
    if matches!(route, LoginRoute::Open(_)) {
        return Ok(None);
    }
    route.check_accepts(method)?;
    let credentials = credentials.ok_or_else(ApiError::log_in)?;
    app.sessions()
        .by_credentials(app, peer, &credentials)
        .await
        .map(Some)
}
