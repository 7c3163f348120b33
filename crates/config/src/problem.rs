//! Problems and warnings, with remedies for the operator.

use std::fmt;

/// A reason why the node cannot start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartupProblem {
    /// The key.
    pub key: String,
    /// Its value; `None` if it is not set. Hidden if it is sensitive.
    pub value: Option<String>,
    /// What is wrong.
    pub reason: String,
    /// How to correct it.
    pub remedy: String,
}

impl StartupProblem {
    pub(crate) fn new(
        key: &str,
        value: Option<&str>,
        reason: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            key: key.to_owned(),
            value: value.map(str::to_owned),
            reason: reason.into(),
            remedy: remedy.into(),
        }
    }
}

impl fmt::Display for StartupProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => write!(f, "{}={value}", self.key)?,
            None => write!(f, "{} is not set", self.key)?,
        }
        write!(f, ": {}; {}", self.reason, self.remedy)
    }
}

/// All reasons why the node cannot start; at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartupProblems(pub Vec<StartupProblem>);

impl fmt::Display for StartupProblems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, problem) in self.0.iter().enumerate() {
            if i > 0 {
                writeln!(f)?;
            }
            problem.fmt(f)?;
        }
        Ok(())
    }
}

impl std::error::Error for StartupProblems {}

impl From<StartupProblem> for StartupProblems {
    fn from(problem: StartupProblem) -> Self {
        Self(vec![problem])
    }
}

/// Something that the operator should know, although the node starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartupWarning {
    /// The key.
    pub key: String,
    /// The message, with a remedy if there is one.
    pub message: String,
    /// Whether the setting is ignored because its key is unknown.
    pub(crate) is_invalid_setting: bool,
}

impl StartupWarning {
    /// A warning about a key.
    pub fn new(key: &str, message: impl Into<String>) -> Self {
        Self {
            key: key.to_owned(),
            message: message.into(),
            is_invalid_setting: false,
        }
    }

    pub(crate) fn invalid(key: &str, message: impl Into<String>) -> Self {
        Self {
            is_invalid_setting: true,
            ..Self::new(key, message)
        }
    }
}

impl fmt::Display for StartupWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.key, self.message)
    }
}
