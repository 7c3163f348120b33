//! `kcli debug error`.

use clap::Args;
use types::ErrorCode;

use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::output::{RowFields, fact};

/// Look up Kafka error codes by number or name.
#[derive(Debug, Args)]
pub(crate) struct ErrorLookupArgs {
    /// Error codes or names [default: all errors]
    #[arg(value_name = "CODE|NAME", allow_negative_numbers = true)]
    codes: Vec<String>,
}

/// Shows them.
pub(crate) fn run(lookup: &ErrorLookupArgs, context: &CommandContext) -> Result {
    let mut codes = lookup
        .codes
        .iter()
        .map(|text| find(text))
        .collect::<Result<Vec<_>>>()?;
    if codes.is_empty() {
        codes = ErrorCode::ALL.to_vec();
    }
    let rows = RowFields::new(|code: &ErrorCode| code.name().to_owned())
        .number("CODE", "code", |code| fact(code.to_wire()))
        .text("NAME", "name", |code| fact(code.name()))
        .text("RETRIABLE", "isRetriable", |code| {
            fact(code.is_retriable()).shown(yes_or_no(code.is_retriable()))
        });
    context.output.print(&rows.report(&codes))
}

fn yes_or_no(is_so: bool) -> &'static str {
    if is_so { "yes" } else { "no" }
}

fn find(text: &str) -> Result<ErrorCode> {
    let number = text.parse::<i16>().ok().and_then(ErrorCode::from_wire);
    let name = text.to_uppercase().replace('-', "_");
    let by_name = || {
        ErrorCode::ALL
            .iter()
            .copied()
            .find(|code| code.name() == name)
    };
    number.or_else(by_name).ok_or_else(|| {
        let names = ErrorCode::ALL.iter().map(|code| code.name());
        CommandFailure::usage(format!("{text} is not a Kafka error name or code"))
            .hint_if(did_you_mean(&name, names))
    })
}
