//! An in-process connection between nodes that tests can cut.

use futures_util::StreamExt as _;
use rpc::transport::{PeerConnector, RpcConnection, in_process};
use tokio::io::copy_bidirectional;
use tokio::sync::watch;

/// The link to one node. A cut link is silent; it does not refuse connections.
#[derive(Debug)]
pub(super) struct InProcessLink {
    connector: PeerConnector,
    state: watch::Sender<LinkState>,
}

#[derive(Debug, Clone)]
struct LinkState {
    /// The process at the other end; `None` while there is none.
    target: Option<PeerConnector>,
    /// How many there were.
    processes: u64,
    is_cut: bool,
}

impl InProcessLink {
    /// A whole one, to that process. Its task belongs to the runtime that this is called on.
    #[must_use]
    pub(super) fn new(target: Option<PeerConnector>) -> Self {
        let (connector, mut incoming) = in_process();
        let state = watch::Sender::new(LinkState {
            target,
            processes: 0,
            is_cut: false,
        });
        let watched = state.subscribe();
        tokio::spawn(async move {
            while let Some(Ok(near)) = incoming.next().await {
                tokio::spawn(carry(near, watched.clone()));
            }
        });
        Self { connector, state }
    }

    /// How the caller's end is dialled.
    #[must_use]
    pub(super) fn connector(&self) -> PeerConnector {
        self.connector.clone()
    }

    /// The process at the other end has ended, and perhaps another one has begun. Open connections break.
    pub(super) fn lead_to(&self, target: Option<PeerConnector>) {
        self.state.send_modify(|state| {
            state.target = target;
            state.processes += 1;
        });
    }

    /// Cuts the way, or makes it whole. Connections that were open then break once it is whole again.
    pub(super) fn cut(&self, is_cut: bool) {
        self.state.send_modify(|state| state.is_cut = is_cut);
    }
}

/// Carries bytes until the link is cut or the process at its end has ended.
async fn carry(mut near: RpcConnection, mut state: watch::Receiver<LinkState>) {
    let dialled = state.borrow().clone();
    let mut far = match dialled.target.filter(|_| !dialled.is_cut) {
        Some(target) => target.connect().await.ok(),
        None => None,
    };
    if let Some(far) = &mut far {
        let is_other = |state: &LinkState| state.is_cut || state.processes != dialled.processes;
        tokio::select! {
            biased;
            _other = state.wait_for(is_other) => {}
            _ended = copy_bidirectional(&mut near, far) => {}
        }
    }
    // Both ends are held while the link is cut: a closed connection would tell them.
    let _whole = state.wait_for(|state| !state.is_cut).await;
}
