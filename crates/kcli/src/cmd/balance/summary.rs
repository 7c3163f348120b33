//! The parts that `kcli balance status` and `kcli balance plan` have in common.

use balance::queries::BalanceStatus;
use inspect::quantity::size;

use crate::output::{ColorTone, FieldValue, ObjectFields, ReportPage, TableCell, fact};

/// The state of the cluster. It is "balanced" only if every goal was checked and is met.
fn state(status: &BalanceStatus) -> (&'static str, ColorTone) {
    if status.move_count > 0 {
        ("moving", ColorTone::Warn)
    } else if status.step_count > 0 {
        ("unbalanced", ColorTone::Warn)
    } else if !status.unmet.is_empty() {
        ("blocked", ColorTone::Bad)
    } else if !status.waiting.is_empty() {
        ("unknown", ColorTone::Plain)
    } else {
        ("balanced", ColorTone::Good)
    }
}

/// The state, the size of the plan and the obstacles.
pub(super) fn fields(status: &BalanceStatus) -> ObjectFields {
    let (state, tone) = state(status);
    let steps = format!(
        "{} ({} to copy)",
        status.step_count,
        size(status.step_bytes)
    );
    ObjectFields::default()
        .with("State", "state", fact(state).toned(tone))
        .with("Ongoing moves", "moveCount", fact(status.move_count))
        .with(
            "Planned steps",
            "stepCount",
            fact(status.step_count).shown(steps),
        )
        .json_only("stepBytes", fact(status.step_bytes))
        .json_only("unmet", fact(&status.unmet))
        .json_only("waiting", fact(&status.waiting))
}

/// The unmet goals, and the reasons why goals were not checked.
pub(super) fn obstacles(status: &BalanceStatus) -> ReportPage {
    let mut page = ReportPage::default();
    if !status.unmet.is_empty() {
        let unmet = status
            .unmet
            .iter()
            .map(|unmet| (unmet.goal.name(), TableCell::from(unmet.reason.as_str())));
        page = page.title("Unmet goals").facts(unmet.collect());
    }
    if !status.waiting.is_empty() {
        let reasons = status
            .waiting
            .iter()
            .map(|reason| ("-", TableCell::from(reason.as_str())));
        page = page
            .title("Some goals are postponed or were not checked")
            .facts(reasons.collect());
    }
    page
}

/// A size or a rate, which terminals show with a unit.
pub(super) fn bytes(count: u64) -> FieldValue {
    fact(count).shown(TableCell::bytes(count.try_into().ok()))
}

/// The title of a list that may be truncated.
pub(super) fn title(noun: &str, listed: usize, count: usize) -> String {
    if listed < count {
        format!("{noun} (the first {listed} of {count})")
    } else {
        noun.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use balance::steps::{BalanceGoal, UnmetGoal};

    use super::*;

    #[test]
    fn the_state_is_balanced_only_if_every_goal_was_checked_and_is_met() {
        let mut status = BalanceStatus::default();
        assert_eq!(state(&status).0, "balanced");
        status.waiting.push("broker 2 is drained".to_owned());
        assert_eq!(state(&status).0, "unknown");
        status.unmet.push(UnmetGoal {
            goal: BalanceGoal::DiskSpace,
            broker: None,
            reason: String::new(),
        });
        assert_eq!(state(&status).0, "blocked");
        status.step_count = 1;
        assert_eq!(state(&status).0, "unbalanced");
        status.move_count = 1;
        assert_eq!(state(&status).0, "moving");
    }
}
