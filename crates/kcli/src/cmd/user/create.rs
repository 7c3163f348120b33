//! `kcli user create`.

use clap::Args;
use client::Admin;
use client::admin::ScramLogin;
use inspect::access::users::{credentials, delete_credential, other_mechanism};
use security::sasl::Hash;

use super::mechanism;
use crate::confirmation::typed_line;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

const EXAMPLES: &str = "\
Examples:
  kcli user create alice                           prompt for the password
  kcli user create alice --generate                generate a password and print it once
  kcli user create alice --password-stdin < file   read the password from the first line
  kcli user create alice --replace                 change the password

If the brokers have an authorizer, a new user has no permissions. Grant them with `kcli acl create`.";

/// Create a SASL/SCRAM user, or change a user's password.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct UserCreateArgs {
    /// The user name
    #[arg(value_name = "USER")]
    user: String,
    /// Read the password from the first line of standard input
    #[arg(long, conflicts_with = "generate")]
    password_stdin: bool,
    /// Generate a password and print it
    #[arg(long)]
    generate: bool,
    /// The SASL mechanism: SCRAM-SHA-512 or SCRAM-SHA-256
    #[arg(long, value_name = "NAME", default_value = "SCRAM-SHA-512", value_parser = mechanism::parse)]
    mechanism: Hash,
    /// The SCRAM iteration count, from 4096 to 16384. A higher count slows down both authentication and password
    /// guessing
    #[arg(long, value_name = "N", default_value_t = 4096)]
    iterations: i32,
    /// Change the password of an existing user. The old credentials are deleted for all mechanisms, which closes the
    /// connections that use another one than --mechanism
    #[arg(long)]
    replace: bool,
}

/// Creates the user.
pub(crate) async fn run(create: UserCreateArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let logins = credentials(&admin, &create.user).await?;
    let logins: Vec<Hash> = logins.iter().map(|login| login.hash).collect();
    let exists = logins.contains(&create.mechanism);
    if exists && !create.replace {
        let name = mechanism::name(create.mechanism);
        let message = format!("user {} already has credentials for {name}", create.user);
        return Err(CommandFailure::failed(message).hint("to set a new password, add --replace"));
    }
    let item = |result| {
        ItemResult::done(create.user.as_str(), result)
            .with("MECHANISM", mechanism::name(create.mechanism))
    };
    if context.is_dry_run {
        let would = match exists {
            true => "would be replaced",
            false => "would be created",
        };
        return items::finish(context, "USER", &[item(would)]);
    }
    let password = create.password(context).await?;
    let login = ScramLogin {
        hash: create.mechanism,
        iterations: create.iterations,
    };
    let set = admin.set_password(&create.user, login, &password);
    set.await?;
    let item = item(if exists { "replaced" } else { "created" });
    let mut items = vec![match create.generate {
        true => item.with("PASSWORD", password),
        false => item,
    }];
    // The new password is shown, whatever becomes of the old ones.
    match create.replace {
        true => items.extend(create.delete_other(&admin).await),
        false => create.remark_others(&logins, context),
    }
    items::finish(context, "USER", &items)
}

impl UserCreateArgs {
    /// Deletes the credential for the other mechanism. Returns a failure if it may still be valid.
    async fn delete_other(&self, admin: &Admin) -> Option<ItemResult> {
        let other = other_mechanism(self.mechanism);
        let error = delete_credential(admin, &self.user, other).await.err()?;
        let name = format!("{} with {}", self.user, mechanism::name(other));
        Some(ItemResult::failed(name, CommandFailure::from(error)))
    }

    fn remark_others(&self, logins: &[Hash], context: &CommandContext) {
        for other in logins.iter().filter(|hash| **hash != self.mechanism) {
            let (user, other) = (&self.user, mechanism::name(*other));
            context.remark(&format!(
                "note: {user} can still authenticate with {other} and the previous password; \
                 --replace would delete those credentials"
            ));
        }
    }

    async fn password(&self, context: &CommandContext) -> Result<String> {
        if self.generate {
            return Ok(format!("{:032x}", rand::random::<u128>()));
        }
        if self.password_stdin {
            let line = typed_line(&context.interrupt).await?.ok_or_else(|| {
                CommandFailure::new(ExitReason::Interrupted, "interrupted, nothing was done")
            })?;
            let password = line.trim_end_matches(['\r', '\n']);
            return match password.is_empty() {
                true => Err(CommandFailure::usage(
                    "the first line of standard input contains no password",
                )),
                false => Ok(password.to_owned()),
            };
        }
        let what = format!("new password for {}", self.user);
        let Some(password) = context.ask_password(&what).await? else {
            return Err(CommandFailure::usage("no password specified").hint(
                "add --generate to generate one, or --password-stdin to read it from standard \
                 input",
            ));
        };
        match context.ask_password("repeat the password").await? {
            Some(again) if again == password => Ok(password),
            _ => Err(CommandFailure::usage(
                "the two passwords differ, nothing was done",
            )),
        }
    }
}
