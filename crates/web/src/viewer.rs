//! Who asks.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use client::{Admin, Producer};
use inspect::Look;
use registry::{Call, Reply};
use security::Principal;
use security::acl::{Operation, ResourceKind};

use crate::credentials::{self, Credentials};
use crate::peer::Peer;
use crate::rights::Rights;
use crate::visit::{Age, Visit};
use crate::way::Way;
use crate::{ApiError, App, Result};

/// The user who asks, with a connection that acts for this user. As an argument of a route it makes sure that there is
/// one: others are told to log in.
#[derive(Clone, Debug)]
pub struct Viewer {
    app: App,
    visit: Arc<Visit>,
    peer: Peer,
}

impl Viewer {
    /// The user that these headers name, if that user may come in from there.
    pub(crate) async fn admit(app: &App, peer: &Peer, headers: &HeaderMap) -> Result<Self> {
        let visit = match logged_in(app, peer, headers).await? {
            Some(visit) => visit,
            None => app.door().anonymous(app, &app.way_from(peer, None)).await?,
        };
        Rights::of(app, visit.user.as_deref(), peer.address)?.check_host()?;
        let (app, peer) = (app.clone(), peer.clone());
        Ok(Self { app, visit, peer })
    }

    /// The name that was given at the login; `None` where there are no logins.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.visit.user.as_deref()
    }

    /// Asks brokers as this user, who sees and changes no more than with kcli.
    #[must_use]
    pub fn admin(&self) -> &Admin {
        &self.visit.admin
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.peer.is_encrypted
    }

    pub(crate) fn rights(&self) -> Result<Rights> {
        Rights::of(&self.app, self.user(), self.peer.address)
    }

    pub(crate) fn may_read_group(&self, group: &str) -> Result<bool> {
        Ok(self
            .rights()?
            .guard()
            .may(Operation::Read, ResourceKind::Group, group))
    }

    pub(crate) fn has_registry(&self) -> bool {
        !self.app.config().http.registry.is_empty()
    }

    /// What the schema registry replies to this user.
    pub(crate) async fn ask_registry(&self, call: Call) -> Result<Reply> {
        let (node, user) = (
            self.app.node(),
            self.user()
                .map_or_else(Principal::anonymous, Principal::user),
        );
        let reply = node.ask_registry(user, self.peer.address, call).await;
        let reply = reply.and_then(|it| serde_json::from_slice(&it).ok());
        reply.ok_or_else(|| ApiError::starting(node.readiness()))
    }

    /// The producer that all requests of this user to the REST proxy share.
    pub(crate) async fn producer(&self) -> client::Result<&Producer> {
        self.visit.producer().await
    }

    /// Brokers, partitions, disks and the quorum, as this user sees them.
    pub(crate) async fn look(&self, age: Age) -> Result<Arc<Look>> {
        let offset = || self.app.node().metadata_offset();
        let look = self.visit.look(age, offset).await;
        look.map_err(|error| self.app.explain(error))
    }
}

impl FromRequestParts<App> for Viewer {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let peer = Peer::from_request_parts(parts, app).await?;
        Self::admit(app, &peer, &parts.headers).await
    }
}

/// The visit of the user that a request names; `None` where no login is needed.
pub(crate) async fn logged_in(
    app: &App,
    peer: &Peer,
    headers: &HeaderMap,
) -> Result<Option<Arc<Visit>>> {
    if let Some(token) = credentials::token(headers, app.node_id())
        && let Some(visit) = app.door().by_token(token).await
        && matches!(app.way_from(peer, visit.method), Way::LogIn(..))
    {
        return Ok(Some(visit));
    }
    let credentials = Credentials::of(headers, peer);
    let method = credentials.as_ref().map(|credentials| credentials.method);
    let way = app.way_from(peer, method);
    if matches!(way, Way::Open(_)) {
        return Ok(None);
    }
    way.check_accepts(method)?;
    let credentials = credentials.ok_or_else(ApiError::log_in)?;
    app.door()
        .by_credentials(app, peer, &credentials)
        .await
        .map(Some)
}
