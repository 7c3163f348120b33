//! The node's loggers, whose levels change at run time (KIP-412). Levels are not persisted.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;

use parking_lot::Mutex;
use protocol::messages::incremental_alter_configs::AlterableConfig;
use security::Principal;
use tracing::info;
use tracing::level_filters::LevelFilter;
use types::ErrorCode;

/// The target of the lines that record changes of log levels. The log's filter must always enable it.
pub const LOGGER_AUDIT_TARGET: &str = "audit::loggers";

const ROOT: &str = "root";

/// Kafka's names of the levels. `FATAL` disables a logger, because `tracing` has no level above `ERROR`.
const LEVELS: [(&str, LevelFilter); 6] = [
    ("DEBUG", LevelFilter::DEBUG),
    ("ERROR", LevelFilter::ERROR),
    ("FATAL", LevelFilter::OFF),
    ("INFO", LevelFilter::INFO),
    ("TRACE", LevelFilter::TRACE),
    ("WARN", LevelFilter::WARN),
];

// The operations of `IncrementalAlterConfigs`.
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// The level of each logger by name. `None` means that the logger inherits its parent's level.
type OwnLevels = BTreeMap<&'static str, Option<LevelFilter>>;
type Installer = Box<dyn Fn(&[(&'static str, LevelFilter)]) + Send + Sync>;

/// A fixed set of loggers and their levels, shared by the broker and the controller of a process.
///
/// The parent of the logger `a::b` is `a`, and the parent of `a` is `root`.
pub struct RuntimeLoggerManager {
    levels: Mutex<OwnLevels>,
    install: Installer,
}

impl fmt::Debug for RuntimeLoggerManager {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RuntimeLoggerManager")
            .finish_non_exhaustive()
    }
}

impl RuntimeLoggerManager {
    /// `loggers` are all loggers besides `root`, each with its initial level unless it inherits one. After each change,
    /// `install` is called with the effective levels of these loggers. Its calls never overlap.
    pub fn new(
        root: LevelFilter,
        loggers: impl IntoIterator<Item = (&'static str, Option<LevelFilter>)>,
        install: impl Fn(&[(&'static str, LevelFilter)]) + Send + Sync + 'static,
    ) -> Self {
        let levels = loggers.into_iter().chain([(ROOT, Some(root))]);
        Self {
            levels: Mutex::new(levels.collect()),
            install: Box::new(install),
        }
    }

    /// Every logger with Kafka's name for its effective level.
    pub(crate) fn describe(&self) -> Vec<(&'static str, &'static str)> {
        let levels = self.levels.lock();
        let described = |name: &&'static str| (*name, level_name(effective(&levels, name)));
        levels.keys().map(described).collect()
    }

    /// Makes all changes or none, and logs who made them. The caller has authorized the principal.
    ///
    /// # Errors
    /// Kafka's error code and message for the first invalid change.
    pub(crate) fn alter(
        &self,
        configs: &[AlterableConfig],
        validate_only: bool,
        (principal, host): (&Principal, IpAddr),
    ) -> Result<(), (ErrorCode, String)> {
        let mut levels = self.levels.lock();
        let mut changes = OwnLevels::new();
        for config in configs {
            let (name, level) = parse_change(&levels, config)?;
            if changes.insert(name, level).is_some() {
                let message = "Error due to duplicate config keys".to_owned();
                return Err((ErrorCode::InvalidRequest, message));
            }
        }
        if validate_only || changes.is_empty() {
            return Ok(());
        }
        levels.extend(changes.clone());
        let loggers = levels.keys().filter(|name| **name != ROOT);
        let loggers = loggers.map(|name| (*name, effective(&levels, name)));
        (self.install)(&loggers.collect::<Vec<_>>());
        for (logger, own) in changes {
            info!(
                target: LOGGER_AUDIT_TARGET,
                principal = ?principal.as_str(),
                %host,
                logger,
                new_level = level_name(effective(&levels, logger)),
                inherited = own.is_none(),
                "changed a log level"
            );
        }
        Ok(())
    }
}

/// The logger's own level, or else that of its nearest ancestor that has one.
fn effective(levels: &OwnLevels, logger: &str) -> LevelFilter {
    let ancestors = std::iter::successors(Some(logger), |name| {
        name.rsplit_once("::").map(|(parent, _)| parent)
    });
    let own = |name: &str| levels.get(name).copied().flatten();
    let found = ancestors.chain([ROOT]).find_map(own);
    found.unwrap_or(LevelFilter::OFF)
}

fn level_name(level: LevelFilter) -> &'static str {
    let found = LEVELS.iter().find(|(_, known)| *known == level);
    found.map_or("FATAL", |(name, _)| *name)
}

/// The logger that a change names, and its own level afterwards.
fn parse_change(
    levels: &OwnLevels,
    config: &AlterableConfig,
) -> Result<(&'static str, Option<LevelFilter>), (ErrorCode, String)> {
    let name = &*config.name;
    let logger = || {
        let found = levels.get_key_value(name).map(|(logger, _)| *logger);
        let message = || format!("Logger {name} does not exist!");
        found.ok_or_else(|| (ErrorCode::InvalidConfig, message()))
    };
    let not_allowed =
        |operation: &str| format!("{operation} is not allowed for the BROKER_LOGGER resource");
    let message = match (config.config_operation, config.value.as_deref()) {
        (DELETE, _) if name == ROOT => {
            "Removing the log level of the root logger is not allowed".to_owned()
        }
        (DELETE, _) => return Ok((logger()?, None)),
        (_, None) => format!("Null value not supported for : {name}"),
        (SET, Some(value)) => return Ok((logger()?, Some(parse_level(name, value)?))),
        (APPEND, _) => not_allowed("APPEND operation"),
        (SUBTRACT, _) => not_allowed("SUBTRACT operation"),
        (other, _) => not_allowed(&format!("Unknown operation type {other}")),
    };
    Err((ErrorCode::InvalidRequest, message))
}

fn parse_level(logger: &str, value: &str) -> Result<LevelFilter, (ErrorCode, String)> {
    let found = LEVELS.iter().find(|(name, _)| *name == value);
    found.map(|(_, level)| *level).ok_or_else(|| {
        let message = format!(
            "Cannot set the log level of {logger} to {value} as it is not a supported log level. \
             Valid log levels are {}",
            LEVELS.map(|(name, _)| name).join(", ")
        );
        (ErrorCode::InvalidConfig, message)
    })
}

#[cfg(test)]
impl RuntimeLoggerManager {
    /// Loggers that control no log: `root` at `INFO`, `net` at `WARN`, and two that inherit their levels.
    pub(crate) fn detached() -> Self {
        let loggers = [
            ("broker", None),
            ("net", Some(LevelFilter::WARN)),
            ("net::tls", None),
        ];
        Self::new(LevelFilter::INFO, loggers, |_| ())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Change = (i8, &'static str, Option<&'static str>);

    /// Returns the error code.
    fn alter(loggers: &RuntimeLoggerManager, changes: &[Change], validate_only: bool) -> i16 {
        let config = |(operation, name, value): &Change| AlterableConfig {
            name: (*name).into(),
            config_operation: *operation,
            value: value.map(Into::into),
        };
        let configs: Vec<_> = changes.iter().map(config).collect();
        let client = (&Principal::user("admin"), IpAddr::from([127, 0, 0, 1]));
        let altered = loggers.alter(&configs, validate_only, client);
        altered.map_or_else(|(code, _)| code.to_wire(), |()| 0)
    }

    /// The levels of `broker`, `net`, `net::tls` and `root`.
    fn levels(loggers: &RuntimeLoggerManager) -> Vec<&'static str> {
        let described = loggers.describe().into_iter();
        described.map(|(_, level)| level).collect()
    }

    #[test]
    fn a_logger_without_a_level_follows_its_nearest_ancestor() {
        let loggers = RuntimeLoggerManager::detached();
        assert_eq!(levels(&loggers), ["INFO", "WARN", "WARN", "INFO"]);
        assert_eq!(alter(&loggers, &[(SET, "root", Some("FATAL"))], false), 0);
        assert_eq!(levels(&loggers), ["FATAL", "WARN", "WARN", "FATAL"]);
        let changes = [(DELETE, "net", None), (SET, "broker", Some("TRACE"))];
        assert_eq!(alter(&loggers, &changes, false), 0);
        assert_eq!(levels(&loggers), ["TRACE", "FATAL", "FATAL", "FATAL"]);
    }

    #[test]
    fn an_invalid_or_validate_only_request_changes_no_logger() {
        let loggers = RuntimeLoggerManager::detached();
        let (before, valid) = (levels(&loggers), (SET, "broker", Some("DEBUG")));
        assert_eq!(alter(&loggers, &[valid], true), 0);
        for (invalid, code) in [
            ((SET, "openraft", Some("DEBUG")), 40),
            ((DELETE, "openraft", None), 40),
            ((SET, "net", Some("debug")), 40),
            ((SET, "net", None), 42),
            ((DELETE, "root", None), 42),
            ((APPEND, "net", Some("DEBUG")), 42),
            ((SUBTRACT, "net", Some("DEBUG")), 42),
            ((9, "net", Some("DEBUG")), 42),
            (valid, 42),
        ] {
            let found = alter(&loggers, &[valid, invalid], false);
            assert_eq!(found, code, "{invalid:?}");
        }
        assert_eq!(levels(&loggers), before);
    }
}
