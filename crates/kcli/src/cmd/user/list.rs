//! `kcli user list`.

use clap::Args;
use client::admin::ScramLogin;
use serde_json::json;

use super::mechanism;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, TableCell, TableColumn, fact};

/// List SASL/SCRAM users.
#[derive(Debug, Args)]
#[command(after_help = "SASL/PLAIN users are defined in the brokers' files and are not listed.")]
pub(crate) struct UserListArgs {}

/// Lists them.
pub(crate) async fn run(_list: UserListArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let mut users = Vec::new();
    for (user, logins) in admin.describe_users(None).await? {
        users.push((user, logins?));
    }
    let rows = RowFields::new(|(user, _): &(String, Vec<ScramLogin>)| user.clone())
        .text("USER", "user", |(user, _)| fact(user))
        .json_only("logins", |(_, logins)| {
            let login = |login: &ScramLogin| {
                json!({
                    "mechanism": mechanism::name(login.hash),
                    "iterations": login.iterations,
                })
            };
            fact(logins.iter().map(login).collect::<Vec<_>>())
        })
        .column_only(TableColumn::new("MECHANISMS"), |(_, logins)| {
            each(logins, |login| mechanism::name(login.hash).to_owned())
        })
        .column_only(TableColumn::wide("ITERATIONS"), |(_, logins)| {
            each(logins, |login| login.iterations.to_string())
        });
    context.output.print(&rows.report(&users))
}

fn each(logins: &[ScramLogin], text: impl Fn(&ScramLogin) -> String) -> TableCell {
    TableCell::from(logins.iter().map(text).collect::<Vec<_>>().join(","))
}
