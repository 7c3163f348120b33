//! Writes all files of a new cluster that authenticates its clients and nodes.

use std::path::{Path, PathBuf};

use config::Properties;
use rand::RngExt as _;
use rand::distr::Alphanumeric;

use super::authority::{CERTIFICATE, CertificateAuthority, GeneratedAuthority, KEY};
use super::files::{NODE_FILE, SecuredClusterPlan, SecuredNode, node_name};
use super::write::write;
use crate::failure::{CommandFailure, Result};
use crate::items::ItemResult;

/// The administrator's file.
const ADMIN_FILE: &str = "admin.properties";
/// What the settings contain, and may be chosen nevertheless.
const FREE_KEYS: [&str; 2] = ["default.replication.factor", "log.dirs"];
const PASSWORD_LETTERS: usize = 24;

/// The files beside the nodes' folders.
pub(crate) struct SharedSecurityFiles {
    /// The administrator's properties file, for `--command-config`.
    pub(crate) admin: PathBuf,
    /// The CA certificate, which clients need.
    pub(crate) issuer: PathBuf,
    /// The CA's private key.
    pub(crate) key: PathBuf,
}

impl SharedSecurityFiles {
    /// Those that [`write_all`] writes into this folder.
    pub(crate) fn of(dir: &Path) -> Self {
        Self {
            admin: dir.join(ADMIN_FILE),
            issuer: dir.join(CERTIFICATE),
            key: dir.join(KEY),
        }
    }
}

/// Makes an issuer and an administrator, and writes their files and those of each node into the folder. Replaces files
/// that are there. `extra` are further keys for all nodes.
///
/// # Errors
/// One of the further keys may not be chosen, and then nothing is written; or a file cannot be written.
pub(crate) fn write_all(
    dir: &Path,
    members: &[SecuredNode],
    extra: &[(String, String)],
) -> Result<Vec<ItemResult>> {
    let GeneratedAuthority {
        authority,
        certificate,
        key,
    } = CertificateAuthority::found()?;
    let (password, token_secret) = (new_password(), new_password());
    let plan = SecuredClusterPlan {
        members,
        password: &password,
        token_secret: &token_secret,
    };
    let settings = members.iter().map(|node| with(&plan.node(node), extra));
    let settings = settings.collect::<Result<Vec<String>>>()?;
    make_dir(dir)?;
    let shared = SharedSecurityFiles::of(dir);
    let mut written = vec![
        write(&shared.key, &key)?,
        write(&shared.issuer, &certificate)?,
        write(&shared.admin, &plan.admin(&certificate))?,
    ];
    for (node, settings) in members.iter().zip(settings) {
        let name = node_name(node.id);
        let dir = dir.join(&name);
        make_dir(&dir)?;
        let hosts = [node.host.clone(), "localhost".to_owned()];
        let identity = authority.certify(&name, &hosts)?;
        written.push(write(&dir.join("server.properties"), &settings)?);
        written.push(write(&dir.join(NODE_FILE), &identity)?);
        written.push(write(&dir.join(CERTIFICATE), &certificate)?);
    }
    Ok(written)
}

/// Whether the generated settings of these nodes contain the key, so that [`write_all`] rejects it as a further key.
pub(crate) fn is_reserved_key(members: &[SecuredNode], key: &str) -> bool {
    let plan = SecuredClusterPlan {
        members,
        password: "",
        token_secret: "",
    };
    let extra = [(key.to_owned(), String::new())];
    members
        .iter()
        .any(|node| with(&plan.node(node), &extra).is_err())
}

fn new_password() -> String {
    let letters = rand::rng().sample_iter(Alphanumeric).take(PASSWORD_LETTERS);
    letters.map(char::from).collect()
}

/// The settings with further keys.
fn with(settings: &str, extra: &[(String, String)]) -> Result<String> {
    let known = Properties::parse(settings);
    let known = known.map_err(|error| CommandFailure::failed(error.to_string()))?;
    let mut lines: Vec<String> = settings.lines().map(str::to_owned).collect();
    for (key, value) in extra {
        let line = format!("{key}={value}");
        let begin = format!("{key}=");
        match lines.iter_mut().find(|it| it.starts_with(&begin)) {
            Some(known) if FREE_KEYS.contains(&&**key) => *known = line,
            _ if known.get(key).is_none() => lines.push(line),
            _ => {
                let message = format!("{key} is already set by the secured configuration");
                return Err(CommandFailure::usage(message)
                    .hint("omit it; `kcli security init` writes files that you can edit"));
            }
        }
    }
    Ok(lines.join("\n") + "\n")
}

fn make_dir(dir: &Path) -> Result {
    std::fs::create_dir_all(dir)
        .map_err(|error| CommandFailure::failed(format!("{}: {error}", dir.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_keys_do_not_unlock_the_cluster() {
        let settings = "log.dirs=/data\nsuper.users=User:admin;User:node-1\n";
        let with = |key: &str, value: &str| with(settings, &[(key.to_owned(), value.to_owned())]);
        let chosen = with("log.dirs", "/disk").expect("free");
        assert_eq!(chosen.lines().next(), Some("log.dirs=/disk"));
        let more = with("broker.rack", "a").expect("new");
        assert!(more.ends_with("\nbroker.rack=a\n"), "{more}");
        let refused = with("super.users", "User:ANONYMOUS").expect_err("refused");
        assert!(refused.message.starts_with("super.users is"), "{refused}");
    }
}
