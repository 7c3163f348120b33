//! `kcli profile list` and `kcli profile describe`.

use std::collections::BTreeMap;

use clap::Args;
use clap_complete::ArgValueCompleter;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::{RowFields, fact, note};
use crate::profiles::ProfileStore;
use crate::sources;

/// The keys of a profile that are not client configs.
const OWN_KEYS: [&str; 4] = ["bootstrap-server", "output", "protected", "timeout"];
/// The endings of the client configs that hold secrets.
const SECRET_ENDINGS: [&str; 5] = [".password", ".secret", ".jaas.config", ".key", ".key.pem"];

/// Show the settings of a profile, without its secrets.
#[derive(Debug, Args)]
pub(crate) struct ProfileDescribeArgs {
    /// The name of the profile [default: --profile, `KCLI_PROFILE` or the current profile]
    #[arg(value_name = "NAME", add = ArgValueCompleter::new(complete::profiles))]
    name: Option<String>,
}

struct ListedProfile {
    name: String,
    file: String,
    settings: BTreeMap<String, String>,
}

pub(super) fn list(store: &ProfileStore, context: &CommandContext) -> Result {
    let current = store.current()?;
    let mut profiles = Vec::new();
    for name in store.names()? {
        // One invalid file must not hide the other profiles.
        let table = store.read(&name).unwrap_or_else(|failure| {
            note(&format!("warning: {failure}"));
            toml::Table::new()
        });
        profiles.push(ListedProfile {
            file: store.path(&name)?.display().to_string(),
            settings: sources::flat(&table).into_iter().collect(),
            name,
        });
    }
    let rows = RowFields::new(|profile: &ListedProfile| profile.name.clone())
        .text("PROFILE", "name", |profile| fact(&profile.name))
        .text("CURRENT", "current", |profile| {
            let is_current = current.as_ref() == Some(&profile.name);
            fact(is_current).shown(if is_current { "*" } else { "-" })
        })
        .text("BOOTSTRAP", "bootstrapServer", |profile| {
            fact(profile.settings.get("bootstrap-server"))
        })
        .text("PROTOCOL", "securityProtocol", |profile| {
            fact(profile.settings.get("security.protocol"))
        })
        .wide("FILE", "file", |profile| fact(&profile.file));
    context.output.print(&rows.report(&profiles))
}

pub(super) fn describe(
    describe: ProfileDescribeArgs,
    store: &ProfileStore,
    global: &GlobalArgs,
    context: &CommandContext,
) -> Result {
    let name = describe.name.or_else(|| sources::named_profile(global));
    let name = name.or(store.current()?).ok_or_else(|| {
        CommandFailure::usage("there is no current profile")
            .hint("specify a name from `kcli profile list`")
    })?;
    let settings = sources::flat(&store.read(&name)?);
    let rows = RowFields::new(|(key, _): &(String, String)| key.clone())
        .text("KEY", "name", |(key, _)| fact(key))
        .text("VALUE", "value", |(key, value)| {
            if may_be_secret(key, value) {
                fact(()).shown("[hidden]")
            } else {
                fact(value)
            }
        });
    context.output.print(&rows.report(&settings))
}

/// An unknown key counts as a secret, because it may be a misspelled `sasl.password`.
fn may_be_secret(key: &str, value: &str) -> bool {
    if key == "schema.registry.url" {
        return value.contains('@');
    }
    let key = key.strip_prefix("schema.registry.").unwrap_or(key);
    let is_known = OWN_KEYS.contains(&key) || sources::is_client_config(key);
    !is_known || SECRET_ENDINGS.iter().any(|ending| key.ends_with(ending))
}
