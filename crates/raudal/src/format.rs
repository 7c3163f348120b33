//! `raudal format`: gives the data directories of a node their identity.

use std::sync::Arc;

use config::server::{QuorumVoters, ServerConfig};
use rustix::fs::Mode;
use rustix::process::umask;
use storage::{LogDirs, MetaProperties};
use types::{DirectoryId, SystemClock};

use crate::add_scram;
use crate::args::FormatArgs;
use crate::cluster_id;
use crate::data::{deps, directories, mark_new, random_uuid, refuse_slips};
use crate::failure::FatalError;
use crate::initial_voters;
use crate::output::say;
use crate::settings;

/// Formats every directory of the node, or none.
pub(crate) fn run(args: &FormatArgs) -> Result<(), FatalError> {
    let config = settings::load(Some(&args.config), &args.overrides.overrides)?;
    let deps = deps(Arc::new(SystemClock::new()));
    let paths = directories(&config);
    let failure = |error: storage::Error| FatalError::Data(error.to_string());
    let found = LogDirs::identities(&paths, &deps).map_err(failure)?;
    if found.iter().all(Option::is_none) {
        refuse_slips(&config)?;
    }
    let cluster_id = choose_cluster_id(args, &found)?;
    let voters = initial_voters::of(&args.founding, &config, DirectoryId(random_uuid()))?;
    check_founding(args, &config)?;
    let users = add_scram::of(&args.add_scram)?;
    if !users.is_empty() {
        // Their keys are for the server alone, which runs as the same user.
        umask(Mode::RWXG | Mode::RWXO);
    }
    let mut todo = Vec::new();
    for (path, identity) in paths.iter().zip(found) {
        match identity {
            None => todo.push(path),
            Some(_) if args.ignore_formatted => {
                say(&format!("{} is formatted already", path.display()));
            }
            Some(identity) => {
                let message = format!(
                    "{} is formatted already, for node {} of cluster {}; use --ignore-formatted \
                     to skip it, or empty it to start over",
                    path.display(),
                    identity.node_id,
                    identity.cluster_id
                );
                return Err(FatalError::Data(message));
            }
        }
    }
    let founds = config.roles.controller && !args.founding.no_initial_controllers;
    let counts = founds && todo.contains(&&config.metadata_log_dir);
    if !(users.is_empty() || counts) {
        say(match founds {
            true => {
                "--add-scram has no effect: the directory is formatted already; use `kcli user \
                 create` to create users"
            }
            false => {
                "--add-scram has no effect here: it applies only to the initial controllers of a \
                 cluster; use `kcli user create` to create users"
            }
        });
    }
    let users = if founds { &users[..] } else { &[] };
    for path in todo {
        let is_metadata = *path == config.metadata_log_dir;
        let mut founders = voters.iter().flatten();
        let own = founders.find(|voter| voter.node_id == config.node_id);
        let named = own.filter(|_| is_metadata).map(|own| own.directory_id);
        let identity = MetaProperties {
            cluster_id: cluster_id.clone(),
            node_id: config.node_id,
            directory_id: named.unwrap_or_else(|| DirectoryId(random_uuid())),
        };
        if config.roles.controller && is_metadata {
            mark_new(path, voters.as_deref(), Some(users), &deps)?;
        }
        storage::dirs::format(path, &identity, &deps).map_err(failure)?;
        let place = path.display();
        say(&format!(
            "{place}: node {} of cluster {cluster_id}",
            config.node_id
        ));
    }
    Ok(())
}

/// A controller that is not the only voter must be told whether it is one of the first voters.
fn check_founding(args: &FormatArgs, config: &ServerConfig) -> Result<(), FatalError> {
    let founding = &args.founding;
    let is_told = founding.standalone
        || founding.initial_controllers.is_some()
        || founding.no_initial_controllers;
    let must_be_told = config.roles.controller
        && matches!(config.quorum, QuorumVoters::Bootstrap(_))
        && !config.is_sole_voter();
    match must_be_told && !is_told {
        true => Err(FatalError::Config(
            "controller.quorum.bootstrap.servers does not define the initial voters; add \
             --standalone (only this controller), --initial-controllers (the listed controllers) \
             or --no-initial-controllers (join an existing cluster)"
                .to_owned(),
        )),
        false => Ok(()),
    }
}

/// The cluster's id: from the option, else from a directory that is formatted already, else from the environment,
/// else a new one.
fn choose_cluster_id(
    args: &FormatArgs,
    found: &[Option<MetaProperties>],
) -> Result<String, FatalError> {
    let known = found.iter().flatten().next().map(|it| &it.cluster_id);
    let Some(given) = &args.cluster_id else {
        return match known {
            Some(known) => Ok(known.clone()),
            None => {
                let given = cluster_id::of_environment()?;
                Ok(given.unwrap_or_else(|| random_uuid().to_string()))
            }
        };
    };
    cluster_id::check("--cluster-id", given)?;
    match known {
        Some(known) if known != given => Err(FatalError::Data(format!(
            "--cluster-id {given}: a directory of this node belongs to cluster {known}"
        ))),
        _ => Ok(given.clone()),
    }
}
