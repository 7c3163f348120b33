//! The end of a connection that was refused.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::timeout;

/// How long the last bytes to a caller may take.
pub(crate) const FAREWELL_MAX: Duration = Duration::from_secs(1);

/// Closes the connection of a caller that was refused, once it has read why. If bytes of the caller came after that, the
/// kernel would throw the reason away.
pub(crate) async fn part(mut io: impl AsyncRead + AsyncWrite + Unpin) {
    let parting = async {
        io.shutdown().await?;
        while io.read(&mut [0; 1024]).await? > 0 {}
        Ok::<(), io::Error>(())
    };
    drop(timeout(FAREWELL_MAX, parting).await);
}
