//! One proxied connection, with a rule for each direction.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::ProxyState;
use super::rules::{TrafficFlow, TrafficRule};

/// The largest number of bytes in one read.
const CHUNK_BYTES: usize = 16 * 1024;
/// The largest number of chunks in flight in one direction, like the buffers of a network.
const CHUNKS_MAX: usize = 64;

/// A connection between two nodes.
pub(super) struct ProxyLink {
    pub(super) shared: Arc<ProxyState>,
    pub(super) there: TrafficFlow,
    pub(super) back: TrafficFlow,
}

/// Forwards one connection until both ends have closed it, one has broken it, or it is reset.
pub(super) async fn run(link: ProxyLink, mut near: TcpStream, upstream: SocketAddr) {
    let rules = &link.shared.rules;
    let mut resets = rules.resets();
    let pair = (link.there.from, link.there.to);
    let is_ours = move |(a, b): (i32, i32)| (a, b) == pair || (b, a) == pair;
    let reset = async move {
        while resets.changed().await.is_ok() {
            if is_ours(resets.borrow().pair) {
                return;
            }
        }
        std::future::pending::<()>().await;
    };
    let carried = async {
        // A TCP handshake needs both directions.
        rules.passable(link.there).await;
        rules.passable(link.back).await;
        let far = TcpStream::connect(upstream).await?;
        let nodelay = near.set_nodelay(true).and_then(|()| far.set_nodelay(true));
        nodelay?;
        Ok::<_, io::Error>(far)
    };
    tokio::pin!(reset);
    let mut far = tokio::select! {
        () = &mut reset => return break_off(&near),
        far = carried => match far {
            Ok(far) => far,
            Err(_refused) => return break_off(&near),
        },
    };
    // After an error, both ends must notice it at once.
    break_off(&near);
    break_off(&far);
    let (near_read, near_write) = near.split();
    let (far_read, far_write) = far.split();
    let both = async {
        let there = direction(&link, link.there, near_read, far_write);
        let back = direction(&link, link.back, far_read, near_write);
        tokio::try_join!(there, back)
    };
    tokio::select! {
        () = &mut reset => {}
        _ended = both => {}
    }
}

/// Lets dropping the socket reset the connection. If its write end was shut down before, that is still delivered
/// properly.
fn break_off(stream: &TcpStream) {
    drop(stream.set_zero_linger());
}

/// Forwards bytes in one direction, and the end of the stream.
async fn direction(
    link: &ProxyLink,
    flow: TrafficFlow,
    from: ReadHalf<'_>,
    to: WriteHalf<'_>,
) -> io::Result<()> {
    let (sender, receiver) = mpsc::channel(CHUNKS_MAX);
    let read = take(from, sender);
    let written = hand_over(link, flow, receiver, to);
    tokio::try_join!(read, written).map(drop)
}

/// Bytes in flight with the time of their arrival. An error ends the stream.
type Chunk = (Instant, io::Result<Bytes>);

async fn take(mut from: ReadHalf<'_>, sender: mpsc::Sender<Chunk>) -> io::Result<()> {
    loop {
        let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
        let read = from.read_buf(&mut chunk).await;
        let is_last = !matches!(&read, Ok(count) if *count > 0);
        let chunk = read.map(|_| chunk.freeze());
        if sender.send((Instant::now(), chunk)).await.is_err() || is_last {
            return Ok(());
        }
    }
}

async fn hand_over(
    link: &ProxyLink,
    flow: TrafficFlow,
    mut receiver: mpsc::Receiver<Chunk>,
    mut to: WriteHalf<'_>,
) -> io::Result<()> {
    let rules = &link.shared.rules;
    while let Some((since, chunk)) = receiver.recv().await {
        if let Some(TrafficRule::Delay(delay)) = rules.get(flow) {
            sleep_until(since + delay).await;
        }
        rules.passable(flow).await;
        let chunk = chunk?;
        if chunk.is_empty() {
            break;
        }
        to.write_all(&chunk).await?;
        if let Some(TrafficRule::Throttle(bytes_per_second)) = rules.get(flow) {
            sleep(time_for(chunk.len(), bytes_per_second)).await;
        }
    }
    to.shutdown().await
}

fn time_for(bytes: usize, bytes_per_second: u64) -> Duration {
    let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
    Duration::from_micros(bytes.saturating_mul(1_000_000) / bytes_per_second.max(1))
}
