//! TLS for the blocking connections of this program.

use std::io;
use std::net::TcpStream;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use net::tls::{ReloadingTlsConnector, TlsSettings};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::runtime::{Builder, Runtime};

/// What both sides are measured with: figures with different ciphers could not be compared.
const CIPHER: &str = "TLS13_AES_256_GCM_SHA384";

static CONNECTOR: OnceLock<ReloadingTlsConnector> = OnceLock::new();

/// From now on, all connections are encrypted. This file has the certificate that servers show.
pub(crate) fn encrypt(certificate: &str) -> Result<()> {
    let settings = TlsSettings::read(|key| match key {
        "ssl.truststore.type" => Some("PEM"),
        "ssl.truststore.location" => Some(certificate),
        "ssl.enabled.protocols" => Some("TLSv1.3"),
        _ => None,
    })?;
    let connector = ReloadingTlsConnector::new(&settings)?;
    ensure!(CONNECTOR.set(connector).is_ok(), "it was said before");
    Ok(())
}

trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// An encrypted connection, and the runtime that drives it while a call waits.
struct Tunnel {
    runtime: Runtime,
    stream: Box<dyn Duplex>,
    timeout: Duration,
}

/// One direction of an encrypted connection. Both belong to the same thread.
#[derive(Clone)]
pub(crate) struct Half(Arc<Mutex<Tunnel>>);

impl Half {
    /// Makes the handshake, if connections are encrypted.
    pub(crate) fn of(socket: &TcpStream, host: &str, timeout: Duration) -> Result<Option<Self>> {
        let Some(connector) = CONNECTOR.get() else {
            return Ok(None);
        };
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let socket = socket.try_clone()?;
        socket.set_nonblocking(true)?;
        let stream = runtime.block_on(async {
            let socket = tokio::net::TcpStream::from_std(socket)?;
            connector.connect(host, socket).await
        });
        let stream = stream.with_context(|| format!("TLS with {host}"))?;
        let cipher = stream.cipher().unwrap_or("none");
        ensure!(cipher == CIPHER, "{host} has chosen {cipher}, not {CIPHER}");
        Ok(Some(Self(Arc::new(Mutex::new(Tunnel {
            runtime,
            stream: Box::new(stream),
            timeout,
        })))))
    }
}

impl io::Read for Half {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let mut tunnel = self.0.lock();
        let Tunnel {
            runtime,
            stream,
            timeout,
        } = &mut *tunnel;
        runtime.block_on(async { tokio::time::timeout(*timeout, stream.read(buf)).await })?
    }
}

impl io::Write for Half {
    fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
        let mut tunnel = self.0.lock();
        let Tunnel {
            runtime, stream, ..
        } = &mut *tunnel;
        runtime.block_on(stream.write(buf))
    }

    /// What was written is with the kernel already.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl std::fmt::Debug for Half {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Half")
    }
}
