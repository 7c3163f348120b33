//! The sources of settings besides the defaults, in order of precedence.

use std::path::{Path, PathBuf};
use std::time::Duration;

use client::{Security, Settings};
use config::{Properties, jaas_file, jvm_options, security_keys};
use inspect::schema_records::HttpSchemaRegistry;

use crate::failure::{CommandFailure, Result};
use crate::flags::{GlobalArgs, parse_format};
use crate::local_system::{LocalSystem, client_properties, registry_properties};
use crate::output::OutputFormat;
use crate::profiles::ProfileStore;
use crate::text_file::{self, NonUnicodePolicy};
use crate::{quantity, time_spec};

const PROJECT_FILE: &str = ".kcli.toml";
const PROFILE: &str = "the profile";
const ENV_PREFIX: &str = "KCLI_";
const CLUSTER_VARIABLES: [&str; 3] = ["BOOTSTRAP_SERVER", "BOOTSTRAP_SERVERS", "COMMAND_CONFIG"];

/// A `key=value` with its source.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Setting {
    key: String,
    value: String,
    origin: String,
    /// Whether an unknown key is ignored, as in properties files, which are shared with other clients.
    is_lenient: bool,
}

/// All settings. Later ones override earlier ones.
#[derive(Debug, Default)]
pub(crate) struct SettingSources {
    settings: Vec<Setting>,
    format: Option<(String, &'static str)>,
    timeout: Option<(String, &'static str)>,
    is_protected: bool,
    /// The name of the profile, if it supplies the bootstrap servers.
    pub(crate) profile: Option<String>,
    /// The schema registry settings in the profile.
    pub(crate) profile_registry: Properties,
    /// The file of `--command-config` or `KCLI_COMMAND_CONFIG`, if it is among the sources.
    pub(crate) properties_file: Option<PathBuf>,
    format_flag: Option<OutputFormat>,
    timeout_flag: Option<Duration>,
}

impl SettingSources {
    /// Reads files, environment and flags.
    ///
    /// Credentials must not reach another cluster than their own. Only `--profile` therefore combines a profile with an
    /// address on the command line.
    pub(crate) fn collect(global: &GlobalArgs) -> Result<Self> {
        let command_line = Self::of_command_line(global)?;
        let has_address = command_line.cluster_origin().is_some();
        let mut sources = match &global.profile {
            _ if global.skips_client_configs => Self::without_client_configs(),
            Some(name) if !global.skips_profile => Self::of_profile(name)?,
            None if !global.skips_profile && !has_address => Self::of_default_cluster(global)?,
            _ => Self::without_profile(global)?,
        };
        sources.settings.extend(command_line.settings);
        Ok(Self {
            profile: sources.profile.filter(|_| !has_address),
            properties_file: command_line.properties_file.or(sources.properties_file),
            format_flag: global.output,
            timeout_flag: global.timeout,
            ..sources
        })
    }

    /// The sources for a command line that names neither a profile nor an address.
    fn of_default_cluster(global: &GlobalArgs) -> Result<Self> {
        if let Some(name) = env("PROFILE") {
            if let Some(rival) = cluster_variable() {
                let message = format!("KCLI_PROFILE and {ENV_PREFIX}{rival} are both set");
                return Err(CommandFailure::usage(message)
                    .hint("unset one of them, or select the cluster with --profile"));
            }
            return Self::of_profile(&name);
        }
        let sources = Self::without_profile(global)?;
        if sources.cluster_origin().is_none()
            && let Ok(store) = ProfileStore::of_user()
            && let Some(name) = store.current()?
        {
            let mut profile = Self::of_profile(&name)?;
            profile.is_protected |= sources.is_protected;
            return Ok(profile);
        }
        Ok(sources)
    }

    fn without_client_configs() -> Self {
        let mut sources = Self::default();
        sources.add_environment();
        sources.settings.clear();
        sources
    }

    fn without_profile(global: &GlobalArgs) -> Result<Self> {
        let mut sources = Self::default();
        if let Some(path) = project_file() {
            sources.add_project_file(&path)?;
        }
        sources.add_environment();
        if global.command_config.is_none()
            && let Some(path) = env("COMMAND_CONFIG")
        {
            sources.add_properties_file(Path::new(&path))?;
        }
        Ok(sources)
    }

    /// A profile replaces `.kcli.toml` and `KCLI_COMMAND_CONFIG`. The environment supplies what it lacks.
    fn of_profile(name: &str) -> Result<Self> {
        let mut sources = Self::default();
        sources.add_environment();
        if cluster_variable().is_some() {
            // The client configs in the environment belong to that other cluster.
            sources.settings.clear();
        }
        sources.add_profile(&ProfileStore::of_user()?, name)?;
        Ok(sources)
    }

    fn of_command_line(global: &GlobalArgs) -> Result<Self> {
        let mut sources = Self::default();
        if let Some(path) = &global.command_config {
            sources.add_properties_file(path)?;
        }
        sources.add_flags(global)?;
        Ok(sources)
    }

    /// The settings that the command line gives, directly or with `--command-config`, and that kcli uses. Each key occurs
    /// once. The order matters, because the later of two aliases wins.
    pub(crate) fn for_new_profile(global: &GlobalArgs) -> Result<Vec<(String, String)>> {
        let sources = Self::of_command_line(global)?;
        sources.apply(&mut Settings::new(Vec::new()), &mut Security::default())?;
        let mut pairs: Vec<(String, String)> = Vec::new();
        for setting in sources.settings {
            // As in `group_of_application`, the group in a properties file belongs to an application.
            let is_foreign = setting.is_lenient && setting.key == "group.id";
            if is_client_config(&setting.key) && !is_foreign {
                pairs.retain(|(key, _)| *key != setting.key);
                pairs.push((setting.key, setting.value));
            }
        }
        if let Some(path) = &global.command_config {
            for (key, value) in registry_properties(path)?.iter() {
                pairs.push((key.to_owned(), value.to_owned()));
            }
        }
        Ok(pairs)
    }

    /// The source that decides the bootstrap servers, if any source sets them.
    pub(crate) fn cluster_origin(&self) -> Option<&str> {
        let mut settings = self.settings.iter();
        let servers = settings.rfind(|setting| setting.key == "bootstrap.servers")?;
        Some(&servers.origin)
    }

    /// The settings of one properties file alone, for a second cluster.
    pub(crate) fn of_file(path: &Path) -> Result<Self> {
        let mut sources = Self::default();
        sources.add_properties_file(path)?;
        Ok(sources)
    }

    /// Applies all settings in order, so that the source with the highest precedence wins.
    pub(crate) fn apply(&self, settings: &mut Settings, security: &mut Security) -> Result {
        for setting in &self.settings {
            let (key, origin) = (&setting.key, &setting.origin);
            let value = quantity::config_value(key, &setting.value);
            let value = value.map_err(|error| CommandFailure::usage(error).at(origin))?;
            let is_of_security = |key: &str| {
                Security::KEYS.contains(&key) || key.starts_with("ssl.") || key.starts_with("sasl.")
            };
            let set = match is_of_security(key) {
                true => security.set(key, &value),
                false => settings.set(key, &value),
            };
            match set {
                Err(client::SettingError::UnknownKey(_)) if setting.is_lenient => {}
                Err(error) => return Err(CommandFailure::from(error).at(origin)),
                Ok(()) => {}
            }
        }
        self.reject_unsupported(security)?;
        security.allow_oauth_urls(&jvm_options::allowed_oauth_urls(&LocalSystem));
        self.apply_jaas_file(security)
    }

    /// Warns about the TLS settings that only a JVM can apply.
    pub(crate) fn warn_of_java_settings(&self, security: &Security) {
        let get = |key: &str| {
            let last = self.settings.iter().rfind(|setting| setting.key == key);
            last.map(|setting| setting.value.as_str())
        };
        for warning in jvm_options::client_warnings(get, &LocalSystem) {
            crate::output::note(&format!("warning: {warning}"));
        }
        if security.is_encrypted()
            && get("security.providers").is_some_and(|classes| !classes.is_empty())
        {
            crate::output::note(
                "warning: ignoring security.providers: Java classes cannot be loaded",
            );
        }
    }

    /// An unknown key that decides about trust or identity is not ignored, even in a file that other clients share.
    fn reject_unsupported(&self, security: &Security) -> Result {
        let is_unsupported = |Setting { key, value, .. }: &&Setting| {
            let matters = (key.starts_with("ssl.") && security.is_encrypted())
                || (key.starts_with("sasl.") && security.has_login());
            matters
                && !Security::KEYS.contains(&&**key)
                && !security_keys::client_may_ignore(key, value)
        };
        self.settings.iter().find(is_unsupported).map_or(
            Ok(()),
            |Setting { key, origin, .. }| {
                let failure = CommandFailure::usage(format!(
                    "{key} is not supported, and a security setting is never ignored"
                ));
                Err(failure
                    .at(origin)
                    .hint("remove it, or use a separate properties file for kcli"))
            },
        )
    }

    /// As in Kafka's tools, the `KafkaClient` section of the JAAS file in `KAFKA_OPTS` counts if no setting names a user.
    fn apply_jaas_file(&self, security: &mut Security) -> Result {
        let last = |keys: &[&str]| {
            self.settings
                .iter()
                .rfind(|setting| keys.contains(&&*setting.key))
        };
        if !security.has_login() || last(&["sasl.jaas.config", "sasl.username"]).is_some() {
            return Ok(());
        }
        let mechanism = last(&["sasl.mechanism", "sasl.mechanisms"]);
        let line = jaas_file::client_line(mechanism.map(|setting| &*setting.value), &LocalSystem);
        if let Some(line) = line.map_err(|problem| CommandFailure::usage(problem.to_string()))? {
            security.set("sasl.jaas.config", &line)?;
        }
        Ok(())
    }

    /// The properties file that sets `group.id`, unless a source with higher precedence sets it, too.
    pub(crate) fn group_of_application(&self) -> Option<&str> {
        let mut named = self.settings.iter().rev();
        let group = named.find(|setting| setting.key == "group.id")?;
        group.is_lenient.then_some(group.origin.as_str())
    }

    /// Whether drills are forbidden on this cluster.
    pub(crate) fn is_protected(&self) -> bool {
        self.is_protected
    }

    /// The output format, from any source.
    pub(crate) fn format(&self) -> Result<Option<OutputFormat>> {
        let parsed = self.format.as_ref().map(|(text, origin)| {
            parse_format(text)
                .map_err(|error| CommandFailure::usage(format!("{origin}: {text:?}: {error}")))
        });
        Ok(self.format_flag.or(parsed.transpose()?))
    }

    /// The timeout, from any source.
    pub(crate) fn timeout(&self) -> Result<Option<Duration>> {
        let parsed = self.timeout.as_ref().map(|(text, origin)| {
            time_spec::duration(text)
                .map_err(|error| CommandFailure::usage(format!("{origin}: {error}")))
        });
        let timeout = self.timeout_flag.or(parsed.transpose()?);
        match timeout {
            Some(Duration::ZERO) => {
                Err(CommandFailure::usage("the timeout must be greater than 0")
                    .hint("specify how long the command may take, for example --timeout 30s"))
            }
            timeout => Ok(timeout),
        }
    }

    fn add(&mut self, key: &str, value: &str, origin: &str, is_lenient: bool) {
        self.settings.push(Setting {
            key: key.to_owned(),
            // Trailing blanks are removed, as Kafka's clients do. Some editors leave them behind.
            value: value.trim().to_owned(),
            origin: origin.to_owned(),
            is_lenient,
        });
    }

    fn add_project_file(&mut self, path: &Path) -> Result {
        let origin = path.display().to_string();
        let text =
            text_file::read(path, NonUnicodePolicy::Refuse).map_err(CommandFailure::usage)?;
        let table: toml::Table = text
            .parse()
            .map_err(|error| CommandFailure::usage(format!("{origin}: {error}")))?;
        // Of two aliases in this file, the later in the alphabet wins, as in a properties file.
        let mut pairs = flat(&table);
        pairs.sort_by(|(a, _), (b, _)| a.split('.').cmp(b.split('.')));
        self.add_pairs(pairs, &origin, PROJECT_FILE);
        Ok(())
    }

    fn add_profile(&mut self, store: &ProfileStore, name: &str) -> Result {
        let table = store.read(name)?;
        let origin = store.path(name)?.display().to_string();
        // Without an address, the profile's credentials would be sent to the cluster of another source.
        if !table.contains_key("bootstrap-server") {
            return Err(CommandFailure::usage("bootstrap-server is missing").at(&origin));
        }
        self.add_pairs(flat(&table), &origin, PROFILE);
        self.profile = Some(name.to_owned());
        Ok(())
    }

    fn add_pairs(&mut self, pairs: Vec<(String, String)>, origin: &str, source: &'static str) {
        for (key, value) in pairs {
            match key.as_str() {
                "output" => self.format = Some((value, source)),
                "timeout" => self.timeout = Some((value, source)),
                "protected" => self.is_protected |= value == "true",
                "bootstrap-server" => self.add("bootstrap.servers", &value, origin, false),
                key if source == PROFILE && HttpSchemaRegistry::is_property(key) => {
                    self.profile_registry.set(key, value);
                }
                _ => self.add(&key, &value, origin, false),
            }
        }
    }

    fn add_environment(&mut self) {
        if let Some(value) = env("OUTPUT") {
            self.format = Some((value, "KCLI_OUTPUT"));
        }
        if let Some(value) = env("TIMEOUT") {
            self.timeout = Some((value, "KCLI_TIMEOUT"));
        }
        self.is_protected |= env("PROTECTED").is_some_and(|value| value == "true" || value == "1");
        if let Some(value) = env("BOOTSTRAP_SERVER") {
            self.add("bootstrap.servers", &value, "KCLI_BOOTSTRAP_SERVER", false);
        }
        for key in Settings::KEYS.iter().chain(Security::KEYS) {
            let name = key.replace('.', "_").to_uppercase();
            if let Some(value) = env(&name) {
                self.add(key, &value, &format!("{ENV_PREFIX}{name}"), false);
            }
        }
    }

    fn add_properties_file(&mut self, path: &Path) -> Result {
        let origin = path.display().to_string();
        for (key, value) in client_properties(path)?.iter() {
            self.add(key, value, &origin, true);
        }
        self.properties_file = Some(path.to_owned());
        Ok(())
    }

    fn add_flags(&mut self, global: &GlobalArgs) -> Result {
        for pair in &global.settings {
            let (key, value) = pair.split_once('=').ok_or_else(|| {
                CommandFailure::usage(format!(
                    "-X {pair}: expected KEY=VALUE, for example -X linger.ms=50"
                ))
            })?;
            self.add(key.trim(), value.trim(), "-X", false);
        }
        if let Some(servers) = &global.bootstrap_server {
            self.add("bootstrap.servers", servers, "--bootstrap-server", false);
        }
        Ok(())
    }
}

/// The profile that `--profile` or `KCLI_PROFILE` names.
pub(crate) fn named_profile(global: &GlobalArgs) -> Option<String> {
    global.profile.clone().or_else(|| env("PROFILE"))
}

/// The environment variable that selects a cluster without a profile, if one is set.
fn cluster_variable() -> Option<&'static str> {
    CLUSTER_VARIABLES
        .into_iter()
        .find(|name| env(name).is_some())
}

/// The names of all environment variables that select a cluster, protect it, or hold credentials for it.
pub(crate) fn connection_variables() -> impl Iterator<Item = String> {
    let keys = CLUSTER_VARIABLES
        .into_iter()
        .chain(["PROFILE", "PROTECTED"]);
    keys.chain(Security::KEYS.iter().copied())
        .map(|key| format!("{ENV_PREFIX}{}", key.replace('.', "_").to_uppercase()))
}

/// Whether kcli's client has a config of this name.
pub(crate) fn is_client_config(key: &str) -> bool {
    Settings::KEYS.contains(&key) || Security::KEYS.contains(&key)
}

/// The format in `KCLI_OUTPUT`, if it is valid.
pub(crate) fn environment_format() -> Option<OutputFormat> {
    env("OUTPUT").and_then(|text| parse_format(&text).ok())
}

fn env(name: &str) -> Option<String> {
    let value = std::env::var(format!("{ENV_PREFIX}{name}")).ok()?;
    (!value.is_empty()).then_some(value)
}

/// The `.kcli.toml` in the current folder, or in the nearest one above it.
pub(crate) fn project_file() -> Option<PathBuf> {
    let here = std::env::current_dir().ok()?;
    here.ancestors()
        .map(|dir| dir.join(PROJECT_FILE))
        .find(|path| path.is_file())
}

/// The settings in a TOML table. `a.b = 1` is a nested table in TOML, and becomes the key `a.b` again.
pub(crate) fn flat(table: &toml::Table) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    for (key, value) in table {
        match value {
            toml::Value::Table(inner) => {
                let inner = flat(inner).into_iter();
                pairs.extend(inner.map(|(k, v)| (format!("{key}.{k}"), v)));
            }
            toml::Value::String(text) => pairs.push((key.clone(), text.clone())),
            toml::Value::Integer(number) => pairs.push((key.clone(), number.to_string())),
            toml::Value::Boolean(truth) => pairs.push((key.clone(), truth.to_string())),
            // Lists, floats and dates are not valid for any client setting, so the client will refuse this.
            other => pairs.push((key.clone(), format!("{other:?}"))),
        }
    }
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dotted_keys_of_toml_are_kafkas_keys() {
        let table: toml::Table = "bootstrap-server = 'a:1'\nlinger.ms = 5\n"
            .parse()
            .expect("toml");
        let mut pairs = flat(&table);
        pairs.sort();
        assert_eq!(
            pairs,
            [
                ("bootstrap-server".to_owned(), "a:1".to_owned()),
                ("linger.ms".to_owned(), "5".to_owned())
            ]
        );
    }

    #[test]
    fn the_strongest_source_is_applied_last() {
        let mut sources = SettingSources::default();
        sources.add("client.id", "weak", "file", false);
        sources.add("client.id", "strong", "-X", false);
        let mut settings = Settings::new(vec![]);
        let mut security = Security::default();
        sources
            .apply(&mut settings, &mut security)
            .expect("applies");
        assert_eq!(settings.client.client_id, "strong");
    }

    #[test]
    fn a_java_file_for_tls_encrypts_the_connections() {
        let mut sources = SettingSources::default();
        for (key, value) in [
            ("security.protocol", "SSL"),
            ("ssl.truststore.location", "/ca.pem"),
            ("ssl.protocol", "TLSv1.3"),
        ] {
            sources.add(key, value, "file", true);
        }
        let mut security = Security::default();
        let applied = sources.apply(&mut Settings::new(vec![]), &mut security);
        applied.expect("applies");
        assert!(security.is_encrypted());
    }

    #[test]
    fn a_password_may_come_from_elsewhere_than_the_file() {
        let mut sources = SettingSources::default();
        for (key, value) in [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", "SCRAM-SHA-512"),
            ("sasl.username", "alice"),
            ("sasl.login.connect.timeout.ms", "500"),
        ] {
            sources.add(key, value, "file", true);
        }
        let lacks_password_of = |sources: &SettingSources| {
            let mut security = Security::default();
            let applied = sources.apply(&mut Settings::new(vec![]), &mut security);
            applied.expect("applies");
            security.lacks_password_of()
        };
        assert_eq!(lacks_password_of(&sources).as_deref(), Some("alice"));
        sources.add("sasl.password", "x", "KCLI_SASL_PASSWORD", false);
        assert_eq!(lacks_password_of(&sources), None);
    }

    #[test]
    fn the_group_of_an_applications_file_is_not_ours() {
        let mut sources = SettingSources::default();
        assert_eq!(sources.group_of_application(), None);
        sources.add("group.id", "app", "app.properties", true);
        assert_eq!(sources.group_of_application(), Some("app.properties"));
        sources.add("group.id", "mine", "-X", false);
        assert_eq!(sources.group_of_application(), None);
    }

    #[test]
    fn no_time_at_all_is_refused() {
        let sources = SettingSources {
            timeout_flag: Some(Duration::ZERO),
            ..SettingSources::default()
        };
        let failure = sources.timeout().expect_err("refused");
        assert_eq!(failure.exit, crate::exit::ExitReason::Usage);
        assert_eq!(failure.message, "the timeout must be greater than 0");
    }

    #[test]
    fn a_java_file_may_hold_what_is_not_for_us() {
        let mut sources = SettingSources::default();
        sources.add("key.serializer", "org.x.Y", "file", true);
        sources
            .apply(&mut Settings::new(vec![]), &mut Security::default())
            .expect("passed over");
        sources.add("key.serializer", "org.x.Y", "-X", false);
        let failure = sources
            .apply(&mut Settings::new(vec![]), &mut Security::default())
            .expect_err("named");
        assert!(failure.message.starts_with("-X: unknown client setting"));
    }
}
