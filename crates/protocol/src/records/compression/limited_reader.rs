//! A reader that limits the size of decompressed data.

use std::io::{self, Read};

/// Returns at most `limit_bytes`; a further byte is an error.
///
/// After the end of the input no more reads are tried, because some decoders would continue with bytes after their last
/// frame.
pub(super) struct LimitedReader<R> {
    inner: R,
    limit_bytes: usize,
    left_bytes: usize,
    at_end: bool,
}

impl<R: Read> LimitedReader<R> {
    pub(super) fn new(inner: R, limit_bytes: usize) -> Self {
        Self {
            inner,
            limit_bytes,
            left_bytes: limit_bytes,
            at_end: false,
        }
    }

    /// At the limit: the input must end here.
    fn read_past_limit(&mut self) -> io::Result<usize> {
        match self.inner.read(&mut [0])? {
            0 => Ok(0),
            _ => Err(DecompressionLimitError(self.limit_bytes).into()),
        }
    }
}

impl<R: Read> Read for LimitedReader<R> {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        if self.at_end || buf.is_empty() {
            return Ok(0);
        }
        let count = if self.left_bytes == 0 {
            self.read_past_limit()?
        } else {
            let room = buf.len().min(self.left_bytes);
            self.inner.read(&mut buf[..room])?
        };
        self.left_bytes -= count;
        self.at_end = count == 0;
        Ok(count)
    }
}

/// The decompressed data is larger than the caller allows.
#[derive(Debug, thiserror::Error)]
#[error("more than {0} bytes")]
pub(super) struct DecompressionLimitError(pub(super) usize);

impl DecompressionLimitError {
    /// The limit, if that is the reason of the error.
    pub(super) fn find(error: &io::Error) -> Option<usize> {
        error.get_ref()?.downcast_ref().map(|Self(limit)| *limit)
    }
}

impl From<DecompressionLimitError> for io::Error {
    fn from(error: DecompressionLimitError) -> Self {
        Self::new(io::ErrorKind::FileTooLarge, error)
    }
}
