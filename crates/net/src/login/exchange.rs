//! Sends the requests of SASL authentication one at a time, before the connection has a task.

use std::io;
use std::sync::Arc;

use protocol::frame::{self, RequestHeader};
use protocol::{Request, Str};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

use super::Error;

/// The longest answer that is accepted.
pub(super) const ANSWER_BYTES_MAX: usize = 64 * 1024;

pub(super) struct SaslExchange<'io, IO> {
    io: &'io mut IO,
    client_id: Option<Str>,
    correlation_id: i32,
}

impl<'io, IO: AsyncRead + AsyncWrite + Unpin> SaslExchange<'io, IO> {
    pub(super) fn new(io: &'io mut IO, client_id: Option<Str>) -> Self {
        Self {
            io,
            client_id,
            correlation_id: 0,
        }
    }

    pub(super) async fn ask<R: Request>(
        &mut self,
        request: &R,
        version: i16,
    ) -> Result<R::Response, Error> {
        let malformed = |error: &dyn ToString| Error::Malformed(error.to_string());
        let header = RequestHeader {
            api_key: R::KEY,
            api_version: version,
            correlation_id: self.correlation_id,
            client_id: self.client_id.clone(),
        };
        let message = frame::encode_request(&header, request);
        let message = message.map_err(|error| Error::Refused(error.to_string()))?;
        self.io
            .write_all(&message.to_bytes())
            .await
            .map_err(of_io)?;
        self.io.flush().await.map_err(of_io)?;
        let answer = self.read().await?;
        let decoded = frame::decode_response::<R>(answer.into(), version);
        let (correlation_id, response) = decoded.map_err(|error| malformed(&error))?;
        if correlation_id != self.correlation_id {
            return Err(malformed(&"its correlation ID does not match the request"));
        }
        self.correlation_id += 1;
        Ok(response)
    }

    async fn read(&mut self) -> Result<Vec<u8>, Error> {
        let mut prefix = [0; 4];
        self.io.read_exact(&mut prefix).await.map_err(of_io)?;
        let length = usize::try_from(i32::from_be_bytes(prefix)).unwrap_or(usize::MAX);
        if length > ANSWER_BYTES_MAX {
            return Err(of_prefix(prefix));
        }
        let mut answer = vec![0; length];
        self.io.read_exact(&mut answer).await.map_err(of_io)?;
        Ok(answer)
    }
}

/// Other protocols are known by their first bytes, which are no length of an answer.
fn of_prefix(prefix: [u8; 4]) -> Error {
    match &prefix {
        // An alert, of any version.
        [0x15, 0x03, ..] => Error::Encrypted,
        b"HTTP" => Error::Foreign(": it is an HTTP server"),
        _ => Error::Foreign(""),
    }
}

fn of_io(error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => Error::Closed,
        _ => Error::Io(Arc::new(error)),
    }
}
