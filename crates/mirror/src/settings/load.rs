//! Where the keys come from: a file of MirrorMaker 2, or `raudal.mirror.*` in a node's configuration.

use std::path::Path;

use config::Properties;
use config::jvm_options::{allowed_oauth_urls, client_warnings};
use config::providers::{self, ProviderEnvironment};
use config::server::MIRROR_PREFIX;
use config::server::StartupProblem;

use super::{MirrorKeyError, MirrorSettings};

/// After the prefix: a file of MirrorMaker 2, whose keys count where the node's configuration has none.
const FILE: &str = "file";

impl MirrorSettings {
    /// Reads a file of MirrorMaker 2, or the configuration of a node that has keys of a mirror.
    ///
    /// # Errors
    /// The file cannot be read, or a key is missing or wrong.
    pub fn of_file(path: &Path, system: &dyn ProviderEnvironment) -> Result<Self, MirrorKeyError> {
        let properties = read(path, system)?;
        match Self::of_node(&properties, system)? {
            Some(settings) => Ok(settings),
            None => Self::resolved(&properties, system),
        }
    }

    /// The mirror of a node; `None` if no key begins with `raudal.mirror.`.
    ///
    /// # Errors
    /// A key is missing or wrong.
    pub fn of_node(
        properties: &Properties,
        system: &dyn ProviderEnvironment,
    ) -> Result<Option<Self>, MirrorKeyError> {
        let own = properties.iter();
        let own = own.filter_map(|(key, value)| Some((key.strip_prefix(MIRROR_PREFIX)?, value)));
        let own: Vec<(&str, &str)> = own.collect();
        if own.is_empty() {
            return Ok(None);
        }
        let file = own.iter().find(|(key, _)| *key == FILE);
        let mut keys = match file {
            Some((_, path)) => read(Path::new(path.trim()), system)?,
            None => Properties::new(),
        };
        for (key, value) in own.iter().filter(|(key, _)| *key != FILE) {
            keys.set(*key, *value);
        }
        let with_prefix = |wrong: MirrorKeyError| match file {
            Some((_, path)) if own.iter().all(|(key, _)| *key != wrong.key) => {
                MirrorKeyError::new(&format!("{}: {}", path.trim(), wrong.key), wrong.reason)
            }
            _ => MirrorKeyError::new(&format!("{MIRROR_PREFIX}{}", wrong.key), wrong.reason),
        };
        Self::resolved(&keys, system).map(Some).map_err(with_prefix)
    }

    /// A placeholder that is left would be sent as a password.
    fn resolved(
        properties: &Properties,
        system: &dyn ProviderEnvironment,
    ) -> Result<Self, MirrorKeyError> {
        let has_placeholder = |value: &str| {
            let after = value
                .split_once("${")
                .and_then(|(_, rest)| rest.split_once('}'));
            after.is_some_and(|(inside, _)| inside.contains(':'))
        };
        if let Some((key, _)) = properties.iter().find(|(_, value)| has_placeholder(value)) {
            return Err(MirrorKeyError::new(
                key,
                "a placeholder in the value cannot be resolved; correct it, or check \
                 config.providers",
            ));
        }
        let mut settings = Self::read(properties)?;
        let allowed_urls = allowed_oauth_urls(system);
        for flow in &mut settings.flows {
            flow.source.security.allow_oauth_urls(&allowed_urls);
            flow.target.security.allow_oauth_urls(&allowed_urls);
        }
        for alias in config::items(properties.get("clusters").unwrap_or_default()) {
            for warning in client_warnings(|key| cluster_value(properties, alias, key), system) {
                settings.notes.push(format!("{alias}: {warning}"));
            }
        }
        Ok(settings)
    }
}

fn read(path: &Path, system: &dyn ProviderEnvironment) -> Result<Properties, MirrorKeyError> {
    let wrong = |reason: String| MirrorKeyError::new(&path.display().to_string(), reason);
    let bytes = system
        .file(path)
        .map_err(|why| wrong(format!("cannot be read: {why}")))?;
    let text = config::text::decode_properties(&bytes).map_err(|error| wrong(error.to_string()))?;
    let mut properties = Properties::parse(&text).map_err(|error| wrong(error.to_string()))?;
    let resolved = providers::resolve(&mut properties, system);
    resolved.map_err(|problems| wrong(problems.to_string()))?;
    apply_jaas_file(&mut properties, system).map_err(|problem| wrong(problem.to_string()))?;
    Ok(properties)
}

fn cluster_value<'p>(properties: &'p Properties, alias: &str, key: &str) -> Option<&'p str> {
    let roles = ["", "consumer.", "producer.", "admin."];
    let own = roles
        .iter()
        .find_map(|role| properties.get(&format!("{alias}.{role}{key}")));
    own.or_else(|| properties.get(key))
}

/// As in MirrorMaker, a cluster whose keys name no user logs in with `KafkaClient` of the JAAS file in `KAFKA_OPTS`.
fn apply_jaas_file(
    properties: &mut Properties,
    system: &dyn ProviderEnvironment,
) -> Result<(), StartupProblem> {
    let aliases = properties.get("clusters").unwrap_or_default().to_owned();
    for alias in aliases.split(',').map(str::trim) {
        let get = |key: &str| cluster_value(properties, alias, key);
        let has_sasl = get("security.protocol")
            .is_some_and(|protocol| protocol.to_uppercase().contains("SASL"));
        let is_needed = has_sasl
            && get("sasl.jaas.config")
                .or_else(|| get("sasl.username"))
                .is_none();
        let mechanism = get("sasl.mechanism").or_else(|| get("sasl.mechanisms"));
        if is_needed && let Some(line) = config::jaas_file::client_line(mechanism, system)? {
            properties.set(format!("{alias}.sasl.jaas.config"), line);
        }
    }
    Ok(())
}
