//! The client side of an HTTP connection.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use parking_lot::Mutex;

use crate::{ApiError, Result};

/// The client that sent a request. The server attaches it to every request.
#[derive(Clone, Debug)]
pub(crate) struct HttpPeer {
    pub(crate) address: IpAddr,
    /// Whether the connection has TLS.
    pub(crate) is_encrypted: bool,
    /// The user that the client's certificate names, after the mapping rules.
    pub(crate) certified_user: Option<Arc<str>>,
    /// A hash of the credentials of the connection's previous request, if they were right.
    pub(crate) accepted_credentials: Arc<Mutex<Option<[u8; 32]>>>,
}

impl HttpPeer {
    /// Whether a password is safe on its way here.
    pub(crate) fn is_private(&self) -> bool {
        self.is_encrypted || self.address.is_loopback()
    }
}

impl<S: Sync> FromRequestParts<S> for HttpPeer {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self> {
        let unknown = || {
            ApiError::new(
                StatusCode::INTERNAL_SERVER_ERROR,
                "the request has no peer address",
            )
        };
        parts.extensions.get().cloned().ok_or_else(unknown)
    }
}
