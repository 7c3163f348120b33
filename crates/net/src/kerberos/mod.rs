//! Kerberos through MIT's `libgssapi_krb5`, which is loaded at its first use. Keytabs, encryption types, ticket caches and
//! the replay cache are the library's.

mod acceptor;
mod error;
mod initiator;
mod library;
mod renewal;
mod service_name;
mod ticket_source;

use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::Arc;
use std::{env, fs, thread};

use tokio::sync::{Semaphore, oneshot};

pub use acceptor::KerberosAcceptor;
pub use initiator::KerberosInitiator;

/// The library finds `krb5.conf` only through this variable.
const CONFIG_VARIABLE: &str = "KRB5_CONFIG";

/// Makes the library read this `krb5.conf`. Changing the environment is unsafe, so the program executes itself again with the
/// variable. Call it before anything else.
///
/// # Errors
/// The program cannot be executed.
pub fn restart_with_config_file(path: &str) -> Result<(), String> {
    if env::var_os(CONFIG_VARIABLE).is_some_and(|current| current == path) {
        return Ok(());
    }
    let failed = |error| {
        format!("java.security.krb5.conf cannot be applied: {error}; set {CONFIG_VARIABLE}={path}")
    };
    let (mut command, mut arguments) = (
        Command::new(env::current_exe().map_err(failed)?),
        env::args_os(),
    );
    command.arg0(arguments.next().unwrap_or_default());
    Err(failed(
        command.args(arguments).env(CONFIG_VARIABLE, path).exec(),
    ))
}

/// The library would silently use its defaults instead of a file that it cannot read.
fn check_config_file() -> Result<(), String> {
    let is_readable = |path: &str| rustix::fs::access(path, rustix::fs::Access::READ_OK).is_ok();
    match env::var(CONFIG_VARIABLE) {
        Ok(paths) if !paths.split(':').any(is_readable) => Err(format!(
            "{paths} cannot be read (java.security.krb5.conf or {CONFIG_VARIABLE})"
        )),
        _ => Ok(()),
    }
}

/// The end of an error message if the library skips a part of `krb5.conf` that Java reads, and otherwise empty. Blocks.
fn indentation_remedy() -> String {
    let paths = env::var(CONFIG_VARIABLE).unwrap_or_else(|_unset| "/etc/krb5.conf".to_owned());
    let is_indented = |path: &&str| {
        let text = fs::read_to_string(path).unwrap_or_default();
        let section = text.lines().find(|line| line.trim_start().starts_with('['));
        section.is_some_and(|line| !line.starts_with('['))
    };
    paths.split(':').find(is_indented).map_or_else(String::new, |path| {
        format!("; remove the indentation of the first section in {path}, because MIT Kerberos skips it")
    })
}

/// Runs `work` on a thread of its own, which keeps its permit even if the caller gives up. Tokio's blocking pool would
/// delay the program's exit until a silent KDC has timed out. `None` if no thread can be started.
pub(crate) async fn run_with_permit<T: Send + 'static>(
    permits: &Arc<Semaphore>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let permit = Arc::clone(permits).acquire_owned().await.ok()?;
    let (sender, receiver) = oneshot::channel();
    let run = move || drop((sender.send(work()), permit));
    thread::Builder::new()
        .name("kerberos".to_owned())
        .spawn(run)
        .ok()?;
    receiver.await.ok()
}
