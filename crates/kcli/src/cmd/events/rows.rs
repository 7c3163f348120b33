//! Events as rows. Their JSON is that of the HTTP API.

use inspect::timeline::{Event, Severity};

use crate::output::{ColorTone, FieldValue, OutputFormat, RowFields, fact};
use crate::time_spec;

/// The widths of EVENT, ABOUT and BY in tables that are printed piece by piece. Longer texts push the rest of their row.
const FOLLOWED_WIDTHS: [usize; 3] = [20, 28, 14];

pub(super) fn events<'a>() -> RowFields<'a, Event> {
    padded([0; 3])
}

/// Rows of which each piece lines up with the one before it.
pub(super) fn followed<'a>(format: OutputFormat) -> RowFields<'a, Event> {
    match format {
        OutputFormat::Table | OutputFormat::Wide => padded(FOLLOWED_WIDTHS),
        _ => events(),
    }
}

fn padded<'a>([code, about, by]: [usize; 3]) -> RowFields<'a, Event> {
    RowFields::new(|event: &Event| event.id.clone())
        .text("TIME", "at", |it| {
            fact(it.at).shown(time_spec::display(it.at))
        })
        .text("EVENT", "code", move |it| {
            text(&it.code, code).toned(tone(it.severity))
        })
        .text("ABOUT", "about", move |it| text(&it.about, about))
        .text("BY", "by", move |it| {
            let principal = it.by.as_ref().map_or("-", |by| &by.principal);
            fact(&it.by).shown(printable(principal, by))
        })
        .text("WHAT", "message", |it| text(&it.message, 0))
        .wide("SEVERITY", "severity", |it| fact(it.severity))
        .wide("BROKER", "node", |it| fact(it.node))
        .wide("ID", "id", |it| fact(&it.id))
        .json_only("details", |it| fact(&it.details))
}

fn text(text: &str, width: usize) -> FieldValue {
    fact(text).shown(printable(text, width))
}

/// Names and values are other users' text: none may move the cursor, or pose as a row of its own.
fn printable(text: &str, width: usize) -> String {
    crate::output::padded(&crate::output::printable(text, &[]), width)
}

const fn tone(severity: Severity) -> ColorTone {
    match severity {
        Severity::Info => ColorTone::Plain,
        Severity::Warning => ColorTone::Warn,
        Severity::Error => ColorTone::Bad,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_spelled_out() {
        assert_eq!(printable("a\n\u{1b}[2J ñ", 0), r"a\n\u{1b}[2J ñ");
    }
}
