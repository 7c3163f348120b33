//! The sockets through which `kcli drill` isolates a node of `kcli dev`, or cuts its power.

use std::fs::{self, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::{Arc, Weak};

use rpc::transport::isolation::{ENABLE_VARIABLE, SOCKET_NAME, set_isolated};
use rustix::process::{Signal, getpid, kill_process};
use storage::LogDirs;
use storage::dirs::POWER_CUT_SOCKET;
use tracing::{error, info, warn};

/// The isolation ends with the drill's connection, which the kernel closes even if the drill is killed.
pub(crate) fn allow_isolation() {
    serve_if_enabled(SOCKET_NAME, |mut drill| {
        warn!("a drill isolates this node from all other nodes");
        set_isolated(true);
        if drill.write_all(&[1]).is_ok() {
            // An error also means that the drill is gone.
            drop(io::copy(&mut drill, &mut io::sink()));
        }
        set_isolated(false);
        info!("the drill's isolation of this node has ended");
    });
}

/// The node confirms with one byte that it has discarded its unsynced records, and kills itself.
pub(crate) fn allow_power_cut(log_dirs: &Arc<LogDirs>) {
    let log_dirs = Arc::downgrade(log_dirs);
    serve_if_enabled(POWER_CUT_SOCKET, move |mut drill| {
        warn!("a drill cuts the power of this node");
        match Weak::upgrade(&log_dirs).map(|log_dirs| log_dirs.imitate_power_cut()) {
            Some(Ok(())) => drop(drill.write_all(&[1])),
            Some(Err(error)) => error!(%error, "cannot discard the unsynced records"),
            None => return,
        }
        if let Err(error) = kill_process(getpid(), Signal::KILL) {
            error!(%error, "cannot end the process");
        }
    });
}

/// Opens the socket if `kcli dev` has started this server.
fn serve_if_enabled(name: &'static str, serve: impl Fn(UnixStream) + Send + 'static) {
    if std::env::var_os(ENABLE_VARIABLE).is_some_and(|value| value == "true")
        && let Err(error) = listen(name, serve)
    {
        warn!(%error, name, "cannot open a socket for `kcli drill`");
    }
}

fn listen(name: &str, serve: impl Fn(UnixStream) + Send + 'static) -> io::Result<()> {
    // The previous process has left its socket. If that cannot be removed, `bind` reports it.
    drop(fs::remove_file(name));
    let listener = UnixListener::bind(name)?;
    fs::set_permissions(name, Permissions::from_mode(0o600))?;
    let thread = std::thread::Builder::new().name("dev-faults".to_owned());
    thread
        .spawn(move || listener.incoming().map_while(Result::ok).for_each(serve))
        .map(drop)
}
