//! Tells a Raudal controller from a real ZooKeeper. A controller speaks HTTP/2, and answers its connection preface with
//! a SETTINGS frame. ZooKeeper reads the preface as an impossible length and closes the connection.

use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};
use types::HostPort;

use crate::failure::Result;
use crate::output::note;

/// RFC 9113, sections 3.4 and 6.5.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const SETTINGS_FRAME_TYPE: u8 = 4;
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// A controller that is stopping closes connections, too, so one closed connection proves nothing.
const CONFIRMATIONS: usize = 3;

/// What was found at an address.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ProbeResult {
    Controller,
    OtherServer,
    /// With the reason of the last attempt.
    Unreachable(String),
}

/// Probes the address until it is clear what listens there, or the time is up. Blocks.
pub(super) fn wait_for_controller(endpoint: &HostPort, within: Duration) -> Result<ProbeResult> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let result = runtime.block_on(probe_repeatedly(endpoint, within));
    // A name lookup may still be waiting for its server.
    runtime.shutdown_background();
    Ok(result)
}

async fn probe_repeatedly(endpoint: &HostPort, within: Duration) -> ProbeResult {
    let start = Instant::now();
    let (mut rejections, mut has_told) = (0, false);
    loop {
        let result = timeout(ATTEMPT_TIMEOUT, probe(endpoint)).await;
        let result =
            result.unwrap_or_else(|_elapsed| ProbeResult::Unreachable("timed out".to_owned()));
        match &result {
            ProbeResult::OtherServer if rejections + 1 < CONFIRMATIONS => rejections += 1,
            ProbeResult::Unreachable(why) if start.elapsed() < within => {
                rejections = 0;
                if !std::mem::replace(&mut has_told, true) {
                    note(&format!("waiting for the controller at {endpoint}: {why}"));
                }
            }
            _ => return result,
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn probe(endpoint: &HostPort) -> ProbeResult {
    let mut socket = match TcpStream::connect((endpoint.host.as_str(), endpoint.port)).await {
        Ok(socket) => socket,
        Err(error) => return ProbeResult::Unreachable(error.to_string()),
    };
    let mut frame_header = [0; 9];
    let exchange = async {
        socket.write_all(PREFACE).await?;
        socket.read_exact(&mut frame_header).await
    };
    match (exchange.await, frame_header) {
        (Ok(_), [_, _, _, SETTINGS_FRAME_TYPE, _, 0, 0, 0, 0]) => ProbeResult::Controller,
        _ => ProbeResult::OtherServer,
    }
}
