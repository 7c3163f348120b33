//! The `-D` options that Kafka's JVM would get from the environment.

mod restrictions;
#[cfg(test)]
mod tests;
mod words;

use std::collections::BTreeMap;
use std::path::Path;

use security::sasl::bearer::OAuthEndpoint;

use crate::problem::StartupProblem;
use crate::providers::ProviderEnvironment;
use crate::text;

pub use restrictions::{check_server, client_warnings};

/// The variables with options, in the order in which the JVM gets them. It reads those that end in `_OPTIONS` itself,
/// and Kafka's scripts put the others on its command line.
const VARIABLES: [&str; 11] = [
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_LOG4J_OPTS",
    DEBUG_VARIABLE,
    "KAFKA_OPTS",
    "EXTRA_ARGS",
    "_JAVA_OPTIONS",
];
/// Kafka's scripts read it only if `KAFKA_DEBUG` is set.
const DEBUG_VARIABLE: &str = "JAVA_DEBUG_OPTS";
/// An argument file may name a VM options file, which may name no other.
const FILE_DEPTH_MAX: usize = 2;

/// Java's system properties. The last option for a property counts.
#[derive(Default)]
pub(crate) struct JvmOptions {
    /// Each property's value, and the variable that sets it.
    properties: BTreeMap<String, (String, &'static str)>,
    unreadable_files: Vec<StartupProblem>,
}

impl JvmOptions {
    pub(crate) fn read(system: &dyn ProviderEnvironment) -> Self {
        let get = |name: &str| system.variable(name).unwrap_or_default();
        let mut options = Self::default();
        for variable in VARIABLES {
            if variable == DEBUG_VARIABLE && get("KAFKA_DEBUG").is_empty() {
                continue;
            }
            let words = if variable.ends_with("_OPTIONS") {
                words::of_jvm_variable(&get(variable))
            } else {
                words::of_script_variable(&get(variable))
            };
            options.add(&words, variable, system, 0);
        }
        options
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.properties.get(name).map(|(value, _)| value.as_str())
    }

    fn add(
        &mut self,
        words: &[String],
        variable: &'static str,
        system: &dyn ProviderEnvironment,
        depth: usize,
    ) {
        for word in words {
            if let Some(option) = word.strip_prefix("-D") {
                let (name, value) = option.split_once('=').unwrap_or((option, ""));
                let [name, value] = [name, value].map(words::unquoted);
                self.properties.insert(name, (value, variable));
            } else if let Some(path) = word
                .strip_prefix('@')
                .or_else(|| word.strip_prefix("-XX:VMOptionsFile="))
                && depth < FILE_DEPTH_MAX
            {
                match read_file(path, system) {
                    Ok(text) => self.add(&words::of_file(&text), variable, system, depth + 1),
                    Err(reason) => self.unreadable_files.push(StartupProblem::new(
                        variable,
                        Some(word),
                        format!("{reason}, and its options may restrict access"),
                        "correct the path, or remove the option",
                    )),
                }
            }
        }
    }
}

/// The file that `java.security.krb5.conf` names.
#[must_use]
pub fn kerberos_config_file(system: &dyn ProviderEnvironment) -> Option<String> {
    let options = JvmOptions::read(system);
    let path = options.get("java.security.krb5.conf");
    path.filter(|path| !path.is_empty()).map(str::to_owned)
}

/// The list of OAuth URLs that may be called without TLS.
#[must_use]
pub fn allowed_oauth_urls(system: &dyn ProviderEnvironment) -> String {
    let options = JvmOptions::read(system);
    options
        .get(OAuthEndpoint::ALLOWED_URLS)
        .unwrap_or_default()
        .to_owned()
}

/// The path in an option that takes a URL. A second `=` tells Java to read no other file.
pub(crate) fn file_path(value: &str) -> &str {
    let path = value.trim_start_matches('=');
    path.strip_prefix("file:").unwrap_or(path)
}

pub(crate) fn read_file(path: &str, system: &dyn ProviderEnvironment) -> Result<String, String> {
    system
        .file(Path::new(path))
        .and_then(|bytes| text::decode(&bytes).map_err(|error| error.to_string()))
        .map_err(|why| format!("the file cannot be read: {why}"))
}
