//! The errors of requests, in words that contain no credentials.

use std::error::Error as StdError;
use std::io;

use http::StatusCode;
use object_store::RetryError;

/// How many characters of each field of a server's error response are repeated.
const FIELD_CHARS_MAX: usize = 400;
/// A word of this length with a digit may be a key, a token or a signed URL.
const SECRET_CHARS_MIN: usize = 32;

const GCS_TOKEN_ADVICE: &str = "check the key, or the service account of the VM; on GKE, check the Workload Identity binding of the pod's service account";
const GCS_SCOPE_ADVICE: &str = "no role corrects this: the VM or node pool needs the access scope cloud-platform or devstorage.read_write";

/// Why a call failed. Each text names the object and the cause, and is safe to log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The bucket exists, but the object does not.
    #[error("{0}")]
    NotFound(String),
    /// The credentials were accepted, but they lack a permission.
    #[error("{0}")]
    PermissionDenied(String),
    /// The request made no progress for the timeout. A write or a deletion may still take effect.
    #[error("{0}")]
    Timeout(String),
    /// The object has the wrong size or cannot be decoded.
    #[error("{0}")]
    Corrupt(String),
    /// Any other cause, such as a failed connection, invalid credentials or a missing bucket.
    #[error("{0}")]
    Other(String),
}

impl Error {
    /// Says in front of the cause what has failed.
    pub(crate) fn during(mut self, action: &str) -> Self {
        let (Self::NotFound(text)
        | Self::PermissionDenied(text)
        | Self::Timeout(text)
        | Self::Corrupt(text)
        | Self::Other(text)) = &mut self;
        *text = format!("cannot {action}: {text}");
        self
    }
}

/// The library's own messages are not used: a URL can have a SAS token, and S3 repeats session tokens in its responses.
impl From<object_store::Error> for Error {
    fn from(error: object_store::Error) -> Self {
        let failure = from_request(&error);
        let Some(store) = token_store(&error) else {
            return failure;
        };
        let text = format!("the request for an access token failed: {failure}");
        Self::Other(if store == "GCS" {
            format!("{text} ({GCS_TOKEN_ADVICE})")
        } else {
            text
        })
    }
}

/// The library's name for the store, if the request that failed was for a token, and so never reached the bucket.
fn token_store(error: &object_store::Error) -> Option<&'static str> {
    let object_store::Error::Generic { store, source } = error else {
        return None;
    };
    // The errors of GCS and Azure have private types. S3 does not wrap the error, but a 403 of the bucket is never `Generic`.
    let status = source.downcast_ref().and_then(RetryError::status);
    let is_token = (*store == "S3" && status == Some(StatusCode::FORBIDDEN))
        || causes(error).any(|cause| {
            cause
                .to_string()
                .starts_with("Error performing token request")
        });
    is_token.then_some(store)
}

fn from_request(error: &object_store::Error) -> Error {
    let is_missing = matches!(error, object_store::Error::NotFound { .. });
    if let Some(request) = cause::<RetryError>(error)
        && let Some(status) = request.status()
    {
        return from_response(status, request.body().unwrap_or_default(), is_missing);
    }
    let text = root_cause(error);
    let kind = cause::<io::Error>(error).map(io::Error::kind);
    // Only the text has the status of one deletion in Azure's batch.
    if kind == Some(io::ErrorKind::PermissionDenied) || text.ends_with("(code: 403)") {
        Error::PermissionDenied(text)
    } else if is_missing {
        Error::NotFound(text)
    } else {
        Error::Other(text)
    }
}

pub(crate) fn from_response(status: StatusCode, body: &str, is_missing: bool) -> Error {
    let mut text = format!("the server responded with {status}");
    let explanation = explanation(body);
    let fields = ["Code", "Message", "Details"].map(|name| xml_field(body, name)?.lines().next());
    for line in fields.into_iter().chain([explanation.as_deref()]).flatten() {
        text.push_str(": ");
        let printable = line.chars().filter(|character| !character.is_control());
        text.extend(printable.take(FIELD_CHARS_MAX));
    }
    let lacks_scope = ["Provided scope(s)", "authentication scopes"]
        .iter()
        .any(|words| text.contains(words));
    match (status, xml_field(body, "Code")) {
        (StatusCode::FORBIDDEN, _) if lacks_scope => {
            Error::Other(format!("{text} ({GCS_SCOPE_ADVICE})"))
        }
        (StatusCode::NOT_FOUND, None | Some("NoSuchKey" | "BlobNotFound")) if is_missing => {
            Error::NotFound(text)
        }
        // S3 and Azure also respond with 403 to a wrong key or clock, which no permission would correct.
        (
            StatusCode::FORBIDDEN,
            None | Some("AccessDenied" | "AuthorizationPermissionMismatch"),
        ) => Error::PermissionDenied(text),
        _ => Error::Other(text),
    }
}

/// The description in an OAuth error, or a response in plain text, without the words that may be credentials.
fn explanation(body: &str) -> Option<String> {
    let body = body.trim_start_matches('\u{feff}').trim();
    let text = match body.chars().next()? {
        '<' => return None,
        '{' => body
            .split_once("\"error_description\"")?
            .1
            .split('"')
            .nth(1)?,
        _ => body,
    };
    let words = text.split_whitespace().take(FIELD_CHARS_MAX).map(|word| {
        let has_digit = word.contains(|character: char| character.is_ascii_digit());
        let is_account = word.contains('@') && !word.contains(['=', ':']);
        if word.len() >= SECRET_CHARS_MIN && has_digit && !is_account {
            "[hidden]"
        } else {
            word
        }
    });
    Some(words.collect::<Vec<_>>().join(" "))
}

fn xml_field<'a>(body: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = body.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0)
}

fn causes<'a>(
    error: &'a (dyn StdError + 'static),
) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

fn cause<T: StdError + 'static>(error: &object_store::Error) -> Option<&T> {
    causes(error).find_map(|cause| cause.downcast_ref())
}

fn root_cause(error: &(dyn StdError + 'static)) -> String {
    causes(error).last().unwrap_or(error).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_leaves_out_the_token_that_the_response_repeats() {
        let body = "<Error><Code>ExpiredToken</Code><Message>Expired.</Message><Token-0>secret</Token-0></Error>";
        assert_eq!(
            from_response(StatusCode::BAD_REQUEST, body, false).to_string(),
            "the server responded with 400 Bad Request: ExpiredToken: Expired."
        );
    }
}
