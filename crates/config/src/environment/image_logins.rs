//! Users, passwords and certificates in the variables of the container images by Bitnami, Apache and Confluent.
//!
//! Bitnami's image has `bitnami` as the default of every password. Here a password that is needed has to be set.

use std::collections::BTreeSet;
use std::path::Path;

use security::jaas::JaasEntry;
use security::sasl::{Hash, SaslMechanism};

use crate::properties::Properties;
use crate::providers::ProviderEnvironment;
use crate::sasl::InitialScramUser;
use crate::server::StartupProblem;
use crate::value::items;
use crate::{listener_prefix, sasl, text, tls};

const CLIENT_USERS: &str = "KAFKA_CLIENT_USERS";
const CLIENT_PASSWORDS: &str = "KAFKA_CLIENT_PASSWORDS";
const BROKER_PASSWORD: &str = "KAFKA_INTER_BROKER_PASSWORD";
const CONTROLLER_PASSWORD: &str = "KAFKA_CONTROLLER_PASSWORD";
const TLS_TYPE: &str = "KAFKA_TLS_TYPE";
const CLIENT_AUTH: &str = "KAFKA_TLS_CLIENT_AUTH";
const TRUSTSTORE_FILE: &str = "KAFKA_TLS_TRUSTSTORE_FILE";
const CERTIFICATE_PASSWORD: &str = "KAFKA_CERTIFICATE_PASSWORD";

const BITNAMI_CERTIFICATES: [&str; 2] = [
    "/bitnami/kafka/config/certs",
    "/opt/bitnami/kafka/config/certs",
];
const APACHE_SECRETS: &str = "/etc/kafka/secrets";

/// Whether this module reads the variable, which is then not the name of a key.
pub(super) fn is_read_here(variable: &str) -> bool {
    let plain = variable.strip_suffix("_FILE").unwrap_or(variable);
    let is_one_of = |start: &str, ends: &[&str]| {
        plain.starts_with(start) && ends.iter().any(|end| plain.ends_with(end))
    };
    [
        CLIENT_USERS,
        CLIENT_PASSWORDS,
        CERTIFICATE_PASSWORD,
        TLS_TYPE,
    ]
    .contains(&plain)
        || variable == TRUSTSTORE_FILE
        || [
            "KAFKA_INTER_BROKER_USER",
            BROKER_PASSWORD,
            "KAFKA_CONTROLLER_USER",
            CONTROLLER_PASSWORD,
        ]
        .contains(&plain)
        || plain == CLIENT_AUTH
        || is_one_of("KAFKA_SSL_", &["STORE_FILENAME", "_CREDENTIALS"])
}

/// A name and a password.
type Account = (String, String);

impl Properties {
    /// Sets the keys that these variables stand for, where a listener has none of its own. Returns the users to create for
    /// SCRAM.
    ///
    /// # Errors
    /// A variable is wrong, or one that is needed is missing.
    pub fn set_image_logins(
        &mut self,
        system: &dyn ProviderEnvironment,
    ) -> Result<Vec<InitialScramUser>, StartupProblem> {
        let mut image = ImageVariables {
            properties: self,
            system,
        };
        image.set_secret_files()?;
        image.set_certificates()?;
        image.set_users()
    }
}

struct ImageVariables<'a> {
    properties: &'a mut Properties,
    system: &'a dyn ProviderEnvironment,
}

impl ImageVariables<'_> {
    /// The contents of the file that `NAME_FILE` names, or else the variable. `None` if that is empty.
    fn get(&self, name: &str) -> Result<Option<String>, StartupProblem> {
        let variable = |name: &str| {
            let value = self.system.variable(name)?;
            Some(value.trim_end_matches(['\r', '\n']).to_owned()).filter(|value| !value.is_empty())
        };
        let of_file = format!("{name}_FILE");
        match variable(&of_file) {
            Some(path) => self.read(&of_file, &path).map(Some),
            None => Ok(variable(name)),
        }
    }

    fn read(&self, variable: &str, path: &str) -> Result<String, StartupProblem> {
        let bytes = self.system.file(Path::new(path));
        let text = bytes.and_then(|bytes| text::decode(&bytes).map_err(|error| error.to_string()));
        let unreadable = |why| {
            StartupProblem::new(
                variable,
                Some(path),
                format!("the file cannot be read: {why}"),
                "mount the file at that path",
            )
        };
        Ok(text
            .map_err(unreadable)?
            .trim_end_matches(['\r', '\n'])
            .to_owned())
    }

    fn set(&mut self, key: &str, value: &str, variable: &str) {
        self.properties
            .set_from_variable(key.to_owned(), value, variable);
    }

    fn set_default(&mut self, key: &str, value: &str, variable: &str) {
        if self.properties.get(key).is_none() {
            self.set(key, value, variable);
        }
    }

    /// The images of Apache and Confluent name stores and passwords by files in one folder.
    fn set_secret_files(&mut self) -> Result<(), StartupProblem> {
        for store in ["keystore", "truststore", "key"] {
            let variable = format!("KAFKA_SSL_{}_FILENAME", store.to_uppercase());
            if let Some(name) = self.get(&variable)? {
                self.set(
                    &format!("ssl.{store}.location"),
                    &format!("{APACHE_SECRETS}/{name}"),
                    &variable,
                );
            }
            let variable = format!("KAFKA_SSL_{}_CREDENTIALS", store.to_uppercase());
            if let Some(name) = self
                .get(&variable)?
                .filter(|_| tls::is_used(self.properties))
            {
                let password = self.read(&variable, &format!("{APACHE_SECRETS}/{name}"))?;
                self.set(&format!("ssl.{store}.password"), &password, &variable);
            }
        }
        Ok(())
    }

    fn set_certificates(&mut self) -> Result<(), StartupProblem> {
        let listeners =
            listener_prefix::speaking(self.properties, |protocol| protocol.ends_with("SSL"));
        if listeners.is_empty() {
            return Ok(());
        }
        self.set_client_auth(&listeners)?;
        let has_keystore = |listener: &String| {
            let keys = ["ssl.keystore.location", "ssl.keystore.key"];
            keys.iter()
                .any(|key| tls::text(self.properties, listener, key).is_some())
        };
        if !listeners.iter().all(has_keystore) {
            self.set_bitnami_stores()?;
        }
        if let Some(password) = self.get(CERTIFICATE_PASSWORD)? {
            for key in [
                "ssl.key.password",
                "ssl.keystore.password",
                "ssl.truststore.password",
            ] {
                self.set_default(key, &password, CERTIFICATE_PASSWORD);
            }
        }
        Ok(())
    }

    /// Explicit keys go first, as in Bitnami's image. A listener's variable has arrived as the key `tls.NAME.client.auth`.
    fn set_client_auth(&mut self, listeners: &BTreeSet<String>) -> Result<(), StartupProblem> {
        let letters = |name: &str| {
            name.to_uppercase()
                .replace(|c: char| !c.is_alphanumeric(), "")
        };
        for (key, value) in self.properties.clone().iter() {
            let Some(named) = key
                .strip_prefix("tls.")
                .and_then(|rest| rest.strip_suffix(".client.auth"))
            else {
                continue;
            };
            let variable = self.properties.variable(key).unwrap_or(key).to_owned();
            let Some(listener) = listeners
                .iter()
                .find(|listener| letters(listener) == letters(named))
            else {
                let remedy = format!(
                    "set it to one of {}",
                    Vec::from_iter(listeners.clone()).join(", ")
                );
                return Err(StartupProblem::new(
                    &variable,
                    Some(value),
                    "it does not name a TLS listener",
                    remedy,
                ));
            };
            self.properties.remove(key);
            self.set_default(
                &listener_prefix::join(listener, "ssl.client.auth"),
                value,
                &variable,
            );
        }
        if let Some(value) = self.get(CLIENT_AUTH)? {
            self.set_default("ssl.client.auth", &value, CLIENT_AUTH);
        }
        Ok(())
    }

    fn set_bitnami_stores(&mut self) -> Result<(), StartupProblem> {
        let chosen = self.get(TLS_TYPE)?;
        let extension = chosen.as_deref().unwrap_or("JKS").trim().to_lowercase();
        let wrong = |reason: String| {
            let remedy = format!(
                "set it to JKS or PEM, and mount the files in {}",
                BITNAMI_CERTIFICATES.join(" or ")
            );
            StartupProblem::new(TLS_TYPE, chosen.as_deref(), reason, remedy)
        };
        if !["jks", "pem"].contains(&&*extension) {
            return Err(wrong("it is not a supported keystore type".to_owned()));
        }
        let find = |name: &str| {
            let mut paths = BITNAMI_CERTIFICATES
                .iter()
                .map(|folder| format!("{folder}/kafka.{name}"));
            let found = paths.find(|path| self.system.real_path(Path::new(path)).is_some());
            found.ok_or_else(|| wrong(format!("kafka.{name} is missing")))
        };
        let keystore = match find(&format!("keystore.{extension}")) {
            // Nothing says that the configuration is one for Bitnami's image.
            Err(_missing) if chosen.is_none() && self.get(CERTIFICATE_PASSWORD)?.is_none() => {
                return Ok(());
            }
            found => found?,
        };
        let truststore = self
            .get(TRUSTSTORE_FILE)?
            .map_or_else(|| find(&format!("truststore.{extension}")), Ok)?;
        if extension == "pem" {
            let (key, chain) = (
                self.read(TLS_TYPE, &find("keystore.key")?)?,
                self.read(TLS_TYPE, &keystore)?,
            );
            self.set("ssl.keystore.key", &key, TLS_TYPE);
            self.set("ssl.keystore.certificate.chain", &chain, TLS_TYPE);
        } else {
            self.set("ssl.keystore.location", &keystore, TLS_TYPE);
        }
        self.set_default("ssl.truststore.location", &truststore, TLS_TYPE);
        self.set_default("ssl.client.auth", "required", CLIENT_AUTH);
        Ok(())
    }

    fn account(
        &self,
        password_variable: &str,
        default_name: &str,
    ) -> Result<Option<Account>, StartupProblem> {
        let name = self.get(&password_variable.replace("PASSWORD", "USER"))?;
        let name = name.unwrap_or_else(|| default_name.to_owned());
        Ok(self
            .get(password_variable)?
            .map(|password| (name, password)))
    }

    fn clients(&self) -> Result<Vec<Account>, StartupProblem> {
        let (names, passwords) = (self.get(CLIENT_USERS)?, self.get(CLIENT_PASSWORDS)?);
        if names.is_none() && passwords.is_none() {
            return Ok(Vec::new());
        }
        let split = |text: &str, separators: &[char]| -> Vec<String> {
            text.split(separators)
                .filter(|item| !item.is_empty())
                .map(str::to_owned)
                .collect()
        };
        let names = split(names.as_deref().unwrap_or("user"), &[',', ';', ' ']);
        let passwords = passwords.unwrap_or_default();
        // A password may have a blank or a semicolon if commas alone give one for each user.
        let mut lists = [&[',', ';', ' '][..], &[',']]
            .into_iter()
            .map(|separators| split(&passwords, separators));
        let Some(passwords) = lists.find(|list| list.len() == names.len()) else {
            let reason = format!(
                "{CLIENT_USERS} has {} users, and each needs one password",
                names.len()
            );
            let shown = Some("[hidden]").filter(|_| !passwords.is_empty());
            return Err(StartupProblem::new(
                CLIENT_PASSWORDS,
                shown,
                reason,
                "separate the passwords with commas",
            ));
        };
        Ok(names.into_iter().zip(passwords).collect())
    }

    fn set_users(&mut self) -> Result<Vec<InitialScramUser>, StartupProblem> {
        let listeners =
            listener_prefix::speaking(self.properties, |protocol| protocol.starts_with("SASL"));
        let broker = self.account(BROKER_PASSWORD, "user")?;
        let controller = self.account(CONTROLLER_PASSWORD, "controller_user")?;
        // A controller's own listeners say nothing about those of the brokers, whose users it may have to create.
        let clients = match self.clients() {
            Err(_unused) if listeners.is_empty() => Vec::new(),
            clients => clients?,
        };
        if clients.is_empty() && broker.is_none() && controller.is_none() {
            return Ok(Vec::new());
        }
        let enabled = self
            .properties
            .get(sasl::MECHANISMS)
            .unwrap_or("PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
            .to_owned();
        for listener in &listeners {
            self.set_default(sasl::MECHANISMS, &enabled, CLIENT_USERS);
            let controllers = self
                .properties
                .get("controller.listener.names")
                .unwrap_or_default();
            if items(controllers).any(|name| name.eq_ignore_ascii_case(listener)) {
                self.set_controller_line(listener, controller.as_ref().or(broker.as_ref()))?;
            } else {
                let own = broker.as_ref().filter(|_| self.is_inter_broker(listener));
                self.set_lines(listener, own, &clients, BROKER_PASSWORD);
            }
        }
        let between_brokers = self
            .properties
            .get("sasl.mechanism.inter.broker.protocol")
            .unwrap_or_default();
        let mut users: Vec<InitialScramUser> = Vec::new();
        for (mechanisms, accounts) in [
            (between_brokers, broker.as_slice()),
            (&*enabled, &clients[..]),
        ] {
            for mechanism in
                items(mechanisms).filter_map(|name| SaslMechanism::named(&name.to_uppercase()))
            {
                let SaslMechanism::Scram(hash) = mechanism else {
                    continue;
                };
                for (name, password) in accounts.iter().cloned() {
                    if !users
                        .iter()
                        .any(|user| user.hash == hash && user.name == name)
                    {
                        users.push(InitialScramUser {
                            hash,
                            name,
                            password,
                        });
                    }
                }
            }
        }
        Ok(users)
    }

    fn is_inter_broker(&self, listener: &str) -> bool {
        let keys = [
            "inter.broker.listener.name",
            "security.inter.broker.protocol",
        ];
        let named = keys.iter().find_map(|key| self.properties.get(key));
        // Without either key, brokers use the listener that the node chooses.
        named.is_none_or(|name| name.trim().eq_ignore_ascii_case(listener))
    }

    /// No client may log in at a controller, where it could change the whole cluster.
    fn set_controller_line(
        &mut self,
        listener: &str,
        own: Option<&Account>,
    ) -> Result<(), StartupProblem> {
        if own.is_none()
            && listener_prefix::own_text(
                self.properties,
                listener,
                &sasl::jaas_key(SaslMechanism::Plain),
            )
            .is_none()
        {
            let reason = format!("nodes must authenticate on the controller listener {listener}");
            return Err(StartupProblem::new(
                CONTROLLER_PASSWORD,
                None,
                reason,
                "set it, and KAFKA_CONTROLLER_USER",
            ));
        }
        self.set_lines(listener, own, &[], CONTROLLER_PASSWORD);
        Ok(())
    }

    /// `own` is the account with which this node logs in on the listener. `variable` is named if that is missing.
    fn set_lines(
        &mut self,
        listener: &str,
        own: Option<&Account>,
        clients: &[Account],
        variable: &str,
    ) {
        let login = own
            .into_iter()
            .flat_map(|(name, password)| [("username", name), ("password", password)]);
        let login: Vec<_> = login
            .map(|(option, value)| (option.to_owned(), value.clone()))
            .collect();
        let users = clients
            .iter()
            .chain(own)
            .map(|(name, password)| (format!("user_{name}"), password.clone()));
        let users: Vec<_> = users.collect();
        for mechanism in [
            SaslMechanism::Plain,
            SaslMechanism::Scram(Hash::Sha256),
            SaslMechanism::Scram(Hash::Sha512),
        ] {
            let key = sasl::jaas_key(mechanism);
            if listener_prefix::own_text(self.properties, listener, &key).is_none() {
                let users = users.iter().filter(|_| mechanism == SaslMechanism::Plain);
                let options = login.iter().chain(users).cloned().collect();
                let line = JaasEntry::new(sasl::module_of(mechanism).to_owned(), options).to_line();
                self.set(
                    &listener_prefix::join(listener, &key),
                    &line,
                    &format!("{CLIENT_USERS} and {variable}"),
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::FakeSystem;

    const SASL: &str = "listeners=OUT://:1,IN://:2,CONTROLLER://:3\ncontroller.listener.names=CONTROLLER\n\
                        listener.security.protocol.map=OUT:SASL_PLAINTEXT,IN:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
                        inter.broker.listener.name=IN\nsasl.mechanism.inter.broker.protocol=SCRAM-SHA-256";
    const CLIENTS: [(&str, &str); 2] =
        [(CLIENT_USERS, "ana;luis"), (CLIENT_PASSWORDS, "a \"1\",b")];

    fn applied(
        lines: &str,
        variables: &[(&str, &str)],
        files: &[(&str, &str)],
    ) -> Result<(Properties, Vec<InitialScramUser>), String> {
        let mut properties = Properties::parse(lines).unwrap();
        properties.set_environment(variables.iter().copied());
        let users = properties.set_image_logins(&FakeSystem::new(variables, files));
        Ok((properties, users.map_err(|problem| problem.to_string())?))
    }

    #[test]
    fn each_listener_gets_only_its_own_users() {
        let nodes = [
            (BROKER_PASSWORD, "n"),
            ("KAFKA_CONTROLLER_PASSWORD_FILE", "/run/secret"),
        ];
        let (properties, scram) =
            applied(SASL, &[CLIENTS, nodes].concat(), &[("/run/secret", "c\n")]).unwrap();
        let users = |listener| format!("{:?}", sasl::plain_users(&properties, listener).unwrap());
        assert_eq!(users("OUT"), r#"{"ana": "a \"1\"", "luis": "b"}"#);
        assert_eq!(
            users("IN"),
            r#"{"ana": "a \"1\"", "luis": "b", "user": "n"}"#
        );
        assert_eq!(users("CONTROLLER"), r#"{"controller_user": "c"}"#);
        let expected = "[user (Sha256), ana (Sha256), luis (Sha256), ana (Sha512), luis (Sha512)]";
        assert_eq!(format!("{scram:?}"), expected);
    }

    #[test]
    fn no_password_has_a_default() {
        let error = |variables: &[(&str, &str)]| applied(SASL, variables, &[]).unwrap_err();
        assert!(error(&CLIENTS).starts_with("KAFKA_CONTROLLER_PASSWORD is not set"));
        assert!(error(&CLIENTS[..1]).starts_with("KAFKA_CLIENT_PASSWORDS is not set"));
        assert!(
            error(&[CLIENTS[0], (CLIENT_PASSWORDS, "one")])
                .starts_with("KAFKA_CLIENT_PASSWORDS=[hidden]")
        );
    }

    #[test]
    fn bitnamis_stores_are_found_and_require_certificates_of_clients() {
        let files = ["keystore.jks", "truststore.jks"]
            .map(|name| format!("{}/kafka.{name}", BITNAMI_CERTIFICATES[1]));
        let files = [(&*files[0], ""), (&*files[1], "")];
        let variables = [
            (CERTIFICATE_PASSWORD, "p"),
            ("KAFKA_TLS_SSL_CLIENT_AUTH", "none"),
        ];
        let (properties, _) = applied("listeners=SSL://:1", &variables, &files).unwrap();
        let text = |listener, key| tls::text(&properties, listener, key).unwrap();
        assert_eq!(
            [
                text("SSL", "ssl.keystore.location"),
                text("SSL", "ssl.keystore.password")
            ],
            [files[0].0, "p"]
        );
        assert_eq!(
            [
                text("SSL", "ssl.client.auth"),
                text("OTHER", "ssl.client.auth")
            ],
            ["none", "required"]
        );
        let error = applied("listeners=SSL://:1", &[(TLS_TYPE, "PEM")], &files).unwrap_err();
        assert!(
            error.starts_with("KAFKA_TLS_TYPE=PEM: kafka.keystore.pem is missing"),
            "{error}"
        );
    }
}
