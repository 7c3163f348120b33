//! The errors of requests, in words that contain no credentials.

use std::error::Error as StdError;
use std::io;

use http::StatusCode;
use object_store::RetryError;

/// How many characters of each field of a server's error response are repeated.
const FIELD_CHARS_MAX: usize = 400;

/// Why a call failed. Each text names the object and the cause, and is safe to log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The bucket exists, but the object does not.
    #[error("{0}")]
    NotFound(String),
    /// The credentials were accepted, but they lack a permission.
    #[error("{0}")]
    PermissionDenied(String),
    /// The deadline passed. A write or a deletion may still take effect.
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
        let is_missing = matches!(error, object_store::Error::NotFound { .. });
        if let Some(request) = cause::<RetryError>(&error)
            && let Some(status) = request.status()
        {
            return from_response(status, request.body().unwrap_or_default(), is_missing);
        }
        let text = root_cause(&error);
        let kind = cause::<io::Error>(&error).map(io::Error::kind);
        // Only the text has the status of one deletion in Azure's batch.
        if kind == Some(io::ErrorKind::PermissionDenied) || text.ends_with("(code: 403)") {
            Self::PermissionDenied(text)
        } else if is_missing {
            Self::NotFound(text)
        } else {
            Self::Other(text)
        }
    }
}

fn from_response(status: StatusCode, body: &str, is_missing: bool) -> Error {
    let mut text = format!("the server responded with {status}");
    for name in ["Code", "Message", "Details"] {
        if let Some(line) = xml_field(body, name).and_then(|field| field.lines().next()) {
            text.push_str(": ");
            let printable = line.chars().filter(|character| !character.is_control());
            text.extend(printable.take(FIELD_CHARS_MAX));
        }
    }
    match (status, xml_field(body, "Code")) {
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

pub(crate) fn root_cause(error: &(dyn StdError + 'static)) -> String {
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
