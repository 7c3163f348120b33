//! `kcli profile create`.

use clap::Args;
use serde_json::Value;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::items::{self, ItemResult};
use crate::profiles::ProfileStore;
use crate::quantity;
use crate::sources::SettingSources;

const EXAMPLES: &str = "\
Examples:
  kcli profile create test -b test-1:9092,test-2:9092
  kcli profile create prod -b prod-1:9093 --command-config admin.properties --protected

The settings, including passwords, are copied to a file with mode 0600. If a SASL user has no \
password in the profile, kcli reads KCLI_SASL_PASSWORD or prompts for the password.";

/// Save the settings given with -b, --command-config, -X and --timeout as a profile.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ProfileCreateArgs {
    /// The name of the profile
    #[arg(value_name = "NAME")]
    name: String,
    /// Forbid drills and load tests on this cluster
    #[arg(long)]
    protected: bool,
    /// Replace the profile if it exists
    #[arg(long)]
    replace: bool,
}

pub(super) fn run(
    create: &ProfileCreateArgs,
    store: &ProfileStore,
    global: &GlobalArgs,
    context: &CommandContext,
) -> Result {
    if global.profile.is_some() {
        return Err(
            CommandFailure::usage("--profile cannot be used with `profile create`")
                .hint("to copy a profile, copy its file: see `kcli profile list -o wide`"),
        );
    }
    let name = &create.name;
    let path = store.path(name)?;
    let text = profile_text(create, global)?;
    let exists = store.names()?.contains(name);
    if exists && !create.replace {
        return Err(
            CommandFailure::failed(format!("profile {name} already exists"))
                .hint(format!("add --replace, or edit {}", path.display())),
        );
    }
    if !context.is_dry_run {
        store.write(name, &text)?;
    }
    let result = match (exists, context.is_dry_run) {
        (false, false) => "created",
        (false, true) => "would be created",
        (true, false) => "replaced",
        (true, true) => "would be replaced",
    };
    let item = ItemResult::done(name, result).with("FILE", path.display().to_string());
    items::finish(context, "PROFILE", &[item])
}

/// The contents of the profile's file.
fn profile_text(create: &ProfileCreateArgs, global: &GlobalArgs) -> Result<String> {
    let mut configs = SettingSources::for_new_profile(global)?;
    let position = configs
        .iter()
        .position(|(key, _)| key == "bootstrap.servers");
    let (_, servers) = position.map(|index| configs.remove(index)).ok_or_else(|| {
        CommandFailure::usage("a profile requires the address of its cluster")
            .hint("add -b HOST:PORT")
    })?;
    let mut text = line("bootstrap-server", &servers);
    if create.protected {
        text.push_str("protected = true\n");
    }
    if let Some(timeout) = global.timeout {
        text.push_str(&line("timeout", &quantity::duration(timeout)));
    }
    for (key, value) in configs {
        // A profile is used from any directory. `probe` is librdkafka's word for the system's certificates.
        let is_path = key.ends_with(".location") && !matches!(value.as_str(), "" | "probe");
        let value = if is_path {
            std::path::absolute(&value)?.display().to_string()
        } else {
            value
        };
        // The key is quoted because TOML cannot have both `a.b` and `a.b.c` as dotted keys.
        text.push_str(&line(&format!("\"{key}\""), &value));
    }
    Ok(text)
}

/// A line of TOML. A JSON string is also a TOML string, except that TOML forbids an unescaped DEL.
fn line(key: &str, value: &str) -> String {
    let quoted = Value::from(value).to_string().replace('\u{7f}', "\\u007f");
    format!("{key} = {quoted}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_with_any_characters_is_read_back_unchanged() {
        let password = "a\"b\\c'd\ne\t#ñ😀\u{7f}\u{1}";
        let table: toml::Table = line("password", password).parse().expect("TOML");
        assert_eq!(table["password"].as_str(), Some(password));
    }
}
