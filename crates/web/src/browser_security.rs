//! Browser protections for every request and response: against cross-site request forgery and
//! content sniffing.

use std::net::IpAddr;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HOST, REFERRER_POLICY, WWW_AUTHENTICATE,
    X_CONTENT_TYPE_OPTIONS,
};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use config::server::ServerConfig;
use futures_util::StreamExt as _;
use tokio::time::{sleep, timeout};

use crate::login_route::LoginRoute;
use crate::peer::HttpPeer;
use crate::{ApiError, AppState, RequestUser, Result};

const POLICY: &str = "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; object-src 'none'";
/// The console sends it. Like a body of JSON, a page of another site cannot without asking first, and no such question
/// is answered.
const OF_CONSOLE: &str = "x-raudal-console";
/// From the head of a request to the head of its answer, its body included.
const ANSWER_MAX: Duration = Duration::from_mins(1);
/// A stream ends so soon after the session in which it began.
const STREAM_CHECKED_EVERY: Duration = Duration::from_secs(2);
/// Of the text with which axum refuses a request.
const REFUSAL_BYTES_MAX: usize = 4096;

pub(crate) const CHALLENGE: HeaderValue =
    HeaderValue::from_static("Basic realm=\"Raudal\", charset=\"UTF-8\"");

/// Adds the headers of every answer.
pub(crate) async fn everything(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    for (name, value) in [
        (CONTENT_SECURITY_POLICY, POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (REFERRER_POLICY, "no-referrer"),
        (CACHE_CONTROL, "no-store"),
    ] {
        headers
            .entry(name)
            .or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Stands before all routes that tell of the cluster or change it.
pub(crate) async fn data(State(app): State<AppState>, request: Request, next: Next) -> Response {
    let is_of_browser = request.headers().contains_key("sec-fetch-site");
    let is_of_console = is_of_browser && request.uri().path().starts_with("/api/");
    if let Err(error) = check(&app, &request) {
        return error.into_response();
    }
    let caller = request
        .extensions()
        .get::<HttpPeer>()
        .map(|peer| (peer.clone(), request.headers().clone()));
    let mut response = in_time(next.run(request)).await.into_response();
    let is_stream = response
        .headers()
        .get(CONTENT_TYPE)
        .is_some_and(|it| it == "text/event-stream");
    if let Some((peer, headers)) = caller.filter(|_| is_stream) {
        let is_out = until_out(app, peer, headers);
        return response.map(|body| Body::from_stream(body.into_data_stream().take_until(is_out)));
    }
    // The console has a page for logins: the browser is not to open a window of its own.
    if response.status() == StatusCode::UNAUTHORIZED && !is_of_console {
        response.headers_mut().insert(WWW_AUTHENTICATE, CHALLENGE);
    }
    response
}

/// Waits until this user would not be let in any more.
pub(crate) async fn until_out(app: AppState, peer: HttpPeer, headers: HeaderMap) {
    loop {
        sleep(STREAM_CHECKED_EVERY).await;
        let error = Box::pin(RequestUser::admit(&app, &peer, &headers))
            .await
            .err();
        if error.is_some_and(|it| {
            [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&it.status)
        }) {
            return;
        }
    }
}

/// Rejects a `Host` that DNS rebinding could have pointed at this node.
pub(crate) fn check_host(app: &AppState, headers: &HeaderMap) -> Result<()> {
    let host = headers.get(HOST).map(|it| it.to_str().unwrap_or("?."));
    // With logins a page of another site gains nothing: the browser has no cookie for its name.
    if !matches!(app.login_route(None), LoginRoute::LogIn(..))
        && let Some(host) = host.filter(|host| !is_own_name(app.config(), host))
    {
        let error =
            ApiError::forbidden(format!("{host} is not an allowed host name for this node"));
        return Err(error.hint("use the node's IP address, or add the name to http.allowed.hosts"));
    }
    Ok(())
}

/// Rejects every request that a browser marks as coming from a page of another origin. Navigations count too, because
/// a `GET` on the REST proxy advances a consumer.
pub(crate) fn check_same_origin(headers: &HeaderMap) -> Result<()> {
    match fetch_metadata(headers, "sec-fetch-site") {
        Some("cross-site" | "same-site") => Err(cross_site()),
        _ => Ok(()),
    }
}

/// Other sites may link to the console's port, as Prometheus links to `/metrics`, but may not load it in a frame.
fn check_same_site_or_link(headers: &HeaderMap) -> Result<()> {
    let is_link = fetch_metadata(headers, "sec-fetch-mode") == Some("navigate")
        && fetch_metadata(headers, "sec-fetch-dest").is_none_or(|target| target == "document");
    match fetch_metadata(headers, "sec-fetch-site") {
        Some("cross-site") if !is_link => Err(cross_site()),
        _ => Ok(()),
    }
}

fn fetch_metadata<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    headers.get(name)?.to_str().ok()
}

fn cross_site() -> ApiError {
    ApiError::forbidden("cross-site requests are not allowed")
}

pub(crate) fn not_json() -> ApiError {
    let status = StatusCode::UNSUPPORTED_MEDIA_TYPE;
    ApiError::new(status, "the body must be JSON").hint("send Content-Type: application/json")
}

fn check(app: &AppState, request: &Request) -> Result<()> {
    let (method, headers) = (request.method(), request.headers());
    check_host(app, headers)?;
    check_same_site_or_link(headers)?;
    if method == Method::POST && !headers.contains_key(OF_CONSOLE) && !has_json(headers) {
        return Err(not_json());
    }
    let is_change = !method.is_safe() && request.uri().path() != "/api/v1/session";
    if is_change && app.config().http.is_read_only {
        let error = ApiError::forbidden("the HTTP API of this node is read-only");
        return Err(error.hint("use kcli, or remove http.read.only"));
    }
    Ok(())
}

/// The type of the body in lower case, without its parameters.
pub(crate) fn media_type(headers: &HeaderMap) -> Option<String> {
    let kind = headers.get(CONTENT_TYPE)?.to_str().unwrap_or("?");
    Some(kind.split(';').next()?.trim().to_ascii_lowercase())
}

/// Also in one of the registry's and the proxy's own types.
pub(crate) fn has_json(headers: &HeaderMap) -> bool {
    media_type(headers).is_some_and(|it| {
        it == "application/json" || (it.starts_with("application/") && it.ends_with("+json"))
    })
}

/// Whether no stranger can own this name. One who owns a name can let it point at this node, and a page of that name could
/// then read and change everything that needs no login (DNS rebinding).
fn is_own_name(config: &ServerConfig, host: &str) -> bool {
    let Ok(authority) = host.parse::<Authority>() else {
        return false;
    };
    let name = authority.host().trim_matches(['[', ']']);
    let listeners = &config.listeners;
    let advertised = listeners
        .advertised
        .iter()
        .chain(&listeners.advertised_controller);
    let bound = config.http.all().map(|it| &it.bind.host);
    let mut known = advertised
        .map(|it| &it.endpoint.host)
        .chain(bound)
        .chain(&config.http.allowed_hosts);
    name.parse::<IpAddr>().is_ok()
        || !name.contains('.')
        || known.any(|own| own.eq_ignore_ascii_case(name))
}

/// Waits for an answer. axum refuses paths, queries and bodies in plain text, and programs get all errors in one form.
pub(crate) async fn in_time(answering: impl Future<Output = Response>) -> Result<Response> {
    let Ok(response) = timeout(ANSWER_MAX, answering).await else {
        let message = format!("the request timed out after {} s", ANSWER_MAX.as_secs());
        return Err(ApiError::new(StatusCode::GATEWAY_TIMEOUT, message));
    };
    let status = response.status();
    if !status.is_client_error() || has_json(response.headers()) {
        return Ok(response);
    }
    let text = to_bytes(response.into_body(), REFUSAL_BYTES_MAX)
        .await
        .unwrap_or_default();
    let message = match text.is_empty() {
        true => status.canonical_reason().unwrap_or_default().to_lowercase(),
        false => String::from_utf8_lossy(&text).into_owned(),
    };
    Err(ApiError::new(status, message))
}
