//! The loggers whose levels change at run time, and the filter for their levels.
//!
//! Only Raudal's own crates are loggers. Dependencies keep the levels of `RUST_LOG` whatever the level of `root` is,
//! because their debug lines can contain secrets: openraft's have metadata records, and those have credentials.

use broker::{LOGGER_AUDIT_TARGET, RuntimeLoggerManager};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::{EnvFilter, Registry, reload};

/// The crates of the server that log, and the main modules of the larger ones. Any other module has its crate's level.
const MODULES: &[&str] = &[
    "broker",
    "broker::access",
    "broker::api",
    "broker::background",
    "broker::broker_metrics",
    "broker::coordinators",
    "broker::lifecycle",
    "broker::observer",
    "broker::partition",
    "broker::peers",
    "broker::replica",
    "broker::schema_registry",
    "client",
    "controller",
    "controller::active",
    "controller::quorum",
    "inspect",
    "net",
    "net::login",
    "net::server",
    "net::tls",
    "raudal",
    "rpc",
    "storage",
    "storage::dirs",
    "storage::log",
    "web",
];
/// Targets that log statements name explicitly. `events` is also a crate.
const TARGETS: &[&str] = &["audit", "events"];

/// Returns a layer that begins with the filter `initial`, and the loggers that replace its filter.
///
/// A disabled log statement never reaches the layer's lock: `tracing` caches the maximum level and each statement's
/// interest, and a reload rebuilds both.
pub(super) fn reloadable(
    initial: EnvFilter,
) -> (reload::Layer<EnvFilter, Registry>, RuntimeLoggerManager) {
    let directives = initial.to_string();
    let root = directives.split(',').find_map(|text| text.parse().ok());
    let names = MODULES.iter().chain(TARGETS);
    let loggers: Vec<_> = names
        .map(|name| (*name, own_level(&directives, name)))
        .collect();
    let (layer, handle) = reload::Layer::new(initial);
    let install = move |levels: &[(&'static str, LevelFilter)]| {
        if let Err(error) = handle.reload(filter(&directives, levels)) {
            tracing::error!(%error, "cannot change the log levels");
        }
    };
    let root = root.unwrap_or(LevelFilter::OFF);
    (layer, RuntimeLoggerManager::new(root, loggers, install))
}

/// The level that a directive gives to exactly this logger.
fn own_level(directives: &str, logger: &str) -> Option<LevelFilter> {
    let mut pairs = directives
        .split(',')
        .filter_map(|text| text.split_once('='));
    let (_, level) = pairs.find(|(target, _)| *target == logger)?;
    level.parse().ok()
}

/// The initial directives, overridden by one for each logger. Panics and changes of levels are always logged.
fn filter(initial: &str, levels: &[(&str, LevelFilter)]) -> EnvFilter {
    let loggers = levels.iter().map(|(name, level)| {
        // Directives match by prefix, so `web` alone would also select a dependency such as `webpki`.
        let is_crate = !name.contains("::") && !TARGETS.contains(name);
        format!("{name}{}={level}", if is_crate { "::" } else { "" })
    });
    let loggers = loggers.collect::<Vec<_>>().join(",");
    EnvFilter::new(format!(
        "{initial},{loggers},raudal::logging=error,{LOGGER_AUDIT_TARGET}=info"
    ))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tracing::subscriber::with_default;
    use tracing::{Level, enabled};
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn every_logger_is_a_crate_or_a_module() {
        let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for name in MODULES {
            let (package, module) = name.split_once("::").unwrap_or((name, ""));
            let path = crates.join(package).join("src").join(module);
            assert!(
                path.is_dir() || path.with_extension("rs").is_file(),
                "{name}"
            );
        }
    }

    #[test]
    fn loggers_override_rust_log_for_their_own_targets_only() {
        let levels = [("web", LevelFilter::TRACE), ("audit", LevelFilter::OFF)];
        let filter = filter("web=warn,openraft=off,info", &levels);
        with_default(Registry::default().with(filter), || {
            assert!(enabled!(target: "web::server", Level::TRACE));
            assert!(!enabled!(target: "webpki", Level::DEBUG));
            assert!(!enabled!(target: "rustls::server", Level::DEBUG));
            assert!(!enabled!(target: "openraft", Level::ERROR));
            assert!(!enabled!(target: "audit", Level::INFO));
            assert!(enabled!(target: LOGGER_AUDIT_TARGET, Level::INFO));
        });
    }
}
