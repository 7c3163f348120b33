//! The id for a new cluster from the variable `CLUSTER_ID`, as in Kafka's container image. A node of an existing
//! cluster ignores it, because the cluster may have been founded without the variable.

use crate::failure::FatalError;

const VARIABLE: &str = "CLUSTER_ID";

/// The id in the environment, if there is one.
pub(crate) fn of_environment() -> Result<Option<String>, FatalError> {
    match std::env::var(VARIABLE) {
        Ok(given) if !given.is_empty() => check(VARIABLE, &given).map(|()| Some(given)),
        _ => Ok(None),
    }
}

/// Refuses an id with characters that a cluster id cannot have. `from` names the option or variable in the message.
pub(crate) fn check(from: &str, given: &str) -> Result<(), FatalError> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if given.is_empty() || !given.chars().all(is_word) {
        let message = format!("{from} {given}: use letters, digits, - and _");
        return Err(FatalError::Config(message));
    }
    Ok(())
}
