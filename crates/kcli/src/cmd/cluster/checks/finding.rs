//! The findings of `kcli cluster doctor`.

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DoctorSeverity {
    /// Healthy.
    Ok,
    /// Will cause trouble later.
    Warn,
    /// Causes trouble now.
    Bad,
    /// Could not be checked.
    Unknown,
}

/// What a check found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DoctorFinding {
    /// The name of the check, for people and programs.
    pub(crate) check: &'static str,
    /// The severity.
    pub(crate) verdict: DoctorSeverity,
    /// What was found.
    pub(crate) text: String,
    /// What to do.
    pub(crate) remedy: Option<String>,
}

impl DoctorFinding {
    pub(super) fn ok(check: &'static str, text: impl Into<String>) -> Self {
        Self {
            check,
            verdict: DoctorSeverity::Ok,
            text: text.into(),
            remedy: None,
        }
    }

    pub(super) fn warn(
        check: &'static str,
        text: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            verdict: DoctorSeverity::Warn,
            remedy: Some(remedy.into()),
            ..Self::ok(check, text)
        }
    }

    pub(super) fn bad(
        check: &'static str,
        text: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            verdict: DoctorSeverity::Bad,
            ..Self::warn(check, text, remedy)
        }
    }

    pub(super) fn unknown(check: &'static str, text: impl Into<String>) -> Self {
        Self {
            verdict: DoctorSeverity::Unknown,
            ..Self::ok(check, text)
        }
    }
}

/// The first names, and the number of the others.
pub(super) fn some(names: &[String]) -> String {
    const SHOWN_MAX: usize = 4;
    let shown: Vec<&str> = names.iter().take(SHOWN_MAX).map(String::as_str).collect();
    match names.len().saturating_sub(SHOWN_MAX) {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}
