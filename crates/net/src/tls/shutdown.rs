//! Closes a rejected connection so that the peer can still read the reason.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

/// The time limit for sending the last bytes to a rejected peer.
pub(crate) const FAREWELL_MAX: Duration = Duration::from_secs(1);

/// Shuts down the write side and discards input until the peer closes. If the peer's bytes arrived
/// at a closed socket, the kernel would reset the connection and the reason would be lost.
pub(crate) async fn part(mut io: impl AsyncRead + AsyncWrite + Unpin) {
    let parting = async {
        io.shutdown().await?;
        while io.read(&mut [0; 1024]).await? > 0 {}
        Ok::<(), io::Error>(())
    };
    drop(timeout(FAREWELL_MAX, parting).await);
}
