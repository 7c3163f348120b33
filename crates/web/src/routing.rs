//! Registers documented routes with one handler type.
//!
//! axum instantiates a dozen generic types for each type of handler, and the compiler proves for each of them that the
//! handler's future is `Send`. With a type for each route, that is the largest part of this crate's build time.

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures_util::future::BoxFuture;

/// Any handler function, together with its extractors.
#[derive(Clone)]
pub(crate) struct ErasedHandler<S>(pub(crate) fn(Request, S) -> BoxFuture<'static, Response>);

// A derive would require the state to be `Copy`.
impl<S: Clone> Copy for ErasedHandler<S> {}

impl<S: Clone + 'static> Handler<Self, S> for ErasedHandler<S> {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, state: S) -> Self::Future {
        self.0(request, state)
    }
}

/// Like `utoipa_axum::routes!`, for the handlers of this module or of its submodules.
///
/// That macro finds a route's description by the handler's name, so each [`ErasedHandler`] is bound to the same name.
macro_rules! routes {
    ($($handler:ident),+) => {{
        $(let $handler = $crate::routing::ErasedHandler(|request, state| {
            axum::handler::Handler::call($handler, request, state)
        });)+
        utoipa_axum::routes!($($handler),+)
    }};
    ($($module:ident::$handler:ident),+) => {{
        #[allow(unused_imports, reason = "handlers can share a module")]
        use self::{$($module::*),+};
        $crate::routing::routes!($($handler),+)
    }};
}

pub(crate) use routes;
