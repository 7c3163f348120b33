//! The socket through which `kcli drill isolate` cuts a node of `kcli dev` off from the other nodes.
//!
//! The isolation ends with the drill's connection, which the kernel closes even if the drill is killed.

use std::fs::{self, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixListener;

use rpc::transport::isolation::{ENABLE_VARIABLE, SOCKET_NAME, set_isolated};
use tracing::{info, warn};

/// Opens the socket if `kcli dev` has started this server.
pub(crate) fn start_if_enabled() {
    if std::env::var_os(ENABLE_VARIABLE).is_some_and(|value| value == "true")
        && let Err(error) = listen()
    {
        warn!(%error, "cannot open the socket for `kcli drill isolate`");
    }
}

fn listen() -> io::Result<()> {
    // The previous process has left its socket. If that cannot be removed, `bind` reports it.
    drop(fs::remove_file(SOCKET_NAME));
    let listener = UnixListener::bind(SOCKET_NAME)?;
    fs::set_permissions(SOCKET_NAME, Permissions::from_mode(0o600))?;
    let thread = std::thread::Builder::new().name("dev-isolation".to_owned());
    thread.spawn(move || serve(&listener)).map(drop)
}

fn serve(listener: &UnixListener) {
    while let Ok((mut drill, _)) = listener.accept() {
        warn!("a drill isolates this node from all other nodes");
        set_isolated(true);
        if drill.write_all(&[1]).is_ok() {
            // An error also means that the drill is gone.
            drop(io::copy(&mut drill, &mut io::sink()));
        }
        set_isolated(false);
        info!("the drill's isolation of this node has ended");
    }
}
