//! The progress of an audit.

use std::io::IsTerminal as _;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lab::check::replicas::AuditProgress;
use types::Offset;

use crate::context::CommandContext;

/// A progress bar, shown on a terminal only.
#[derive(Debug)]
pub(super) struct AuditProgressBar {
    bar: ProgressBar,
}

impl AuditProgressBar {
    pub(super) fn new(context: &CommandContext) -> Self {
        let bar = ProgressBar::new(0);
        let style = ProgressStyle::with_template("{msg} {bar:30} {pos}/{len} offsets {eta} left");
        if let Ok(style) = style {
            bar.set_style(style);
        }
        if context.is_quiet || !std::io::stderr().is_terminal() {
            bar.set_draw_target(ProgressDrawTarget::hidden());
        }
        Self { bar }
    }

    pub(super) fn finish(&self) {
        self.bar.finish_and_clear();
    }
}

impl AuditProgress for AuditProgressBar {
    fn begin(&self, partition: i32, from: Offset, end: Offset) {
        self.bar.reset();
        self.bar.set_message(format!("partition {partition}"));
        self.bar.set_length(u64::try_from(end).unwrap_or(0));
        self.at(from);
    }

    fn at(&self, offset: Offset) {
        self.bar.set_position(u64::try_from(offset).unwrap_or(0));
    }
}
