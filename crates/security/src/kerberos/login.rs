//! The options of Java's `Krb5LoginModule`.

use crate::jaas::JaasEntry;

/// The options that [`KerberosLogin::from_jaas`] reads.
const APPLIED: [&str; 7] = [
    "keyTab",
    "principal",
    "renewTGT",
    "serviceName",
    "ticketCache",
    "useKeyTab",
    "useTicketCache",
];
/// Options about passwords, which Kafka never asks for, about logging, and about what the JVM keeps in memory. Java itself
/// ignores the last two, which many guides have.
const INERT: [&str; 11] = [
    "clearPass",
    "debug",
    "doNotPrompt",
    "isInitiator",
    "refreshKrb5Config",
    "storeKey",
    "storePass",
    "tryFirstPass",
    "useFirstPass",
    "client",
    "renewTicket",
];

/// A Kerberos identity, and where its keys are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KerberosLogin {
    /// `None` for the principal of the ticket cache.
    pub principal: Option<String>,
    /// Where the keys or tickets are, in the order in which they are tried.
    pub sources: Vec<KerberosKeySource>,
    /// `renewTGT`: whether the tickets of a ticket cache are renewed.
    pub renews_tickets: bool,
    /// The first component of the brokers' principals.
    pub service_name: Option<String>,
}

/// Where a Kerberos login finds its secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KerberosKeySource {
    /// The path of a keytab, or `None` for the default one.
    Keytab(Option<String>),
    /// The name of a ticket cache, or `None` for the one that `kinit` fills.
    TicketCache(Option<String>),
}

/// A login without a JAAS config, as in librdkafka.
impl Default for KerberosLogin {
    fn default() -> Self {
        Self {
            principal: None,
            sources: vec![KerberosKeySource::TicketCache(None)],
            renews_tickets: false,
            service_name: None,
        }
    }
}

impl KerberosLogin {
    /// The login module's name, without its package.
    pub const MODULE: &str = "Krb5LoginModule";

    /// Reads the options. Unlike Java, it puts the keytab before the ticket cache, because a keytab does not expire. The user
    /// is the same, as a keytab needs the option `principal`, which then also applies to the cache.
    ///
    /// # Errors
    /// Names the option that is missing or not supported.
    pub fn from_jaas(jaas: &JaasEntry) -> Result<Self, String> {
        if jaas.module() != Self::MODULE {
            return Err(format!("the login module for GSSAPI is {}", Self::MODULE));
        }
        let option = |name| jaas.option(name).filter(|value| !value.is_empty());
        let is_true = |name| option(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let mut names = jaas.options_after("").map(|(name, _)| name);
        if let Some(name) = names.find(|name| !APPLIED.contains(name) && !INERT.contains(name)) {
            let supported = APPLIED.join(", ");
            return Err(format!(
                "the option {name} is not supported; the options are {supported}"
            ));
        }
        let mut sources = Vec::new();
        if is_true("useKeyTab") {
            sources.push(KerberosKeySource::Keytab(option("keyTab").map(keytab_path)));
        } else if option("keyTab").is_some() {
            return Err("the option keyTab has no effect without useKeyTab=true".to_owned());
        }
        if is_true("useTicketCache") {
            let name = option("ticketCache").map(str::to_owned);
            sources.push(KerberosKeySource::TicketCache(name));
        }
        if sources.is_empty() {
            return Err("it has neither useKeyTab=true nor useTicketCache=true".to_owned());
        }
        Ok(Self {
            principal: option("principal").map(str::to_owned),
            sources,
            renews_tickets: is_true("renewTGT"),
            service_name: option("serviceName").map(str::to_owned),
        })
    }

    /// Adds the value of `sasl.kerberos.service.name`.
    ///
    /// # Errors
    /// As in Kafka, it contradicts the option `serviceName`.
    pub fn with_service_name(mut self, name: Option<&str>) -> Result<Self, String> {
        if let Some(name) = name.map(str::trim).filter(|name| !name.is_empty())
            && let Some(other) = self.service_name.replace(name.to_owned())
            && other != name
        {
            return Err(format!(
                "serviceName is {other}, but sasl.kerberos.service.name is {name}"
            ));
        }
        Ok(self)
    }
}

/// A keytab's name without the prefixes that Java accepts.
#[must_use]
pub fn keytab_path(name: &str) -> String {
    let path = ["FILE:", "ANY:FILE:", "SRVTAB:"].iter().find_map(|prefix| {
        let (start, path) = name.split_at_checked(prefix.len())?;
        start.eq_ignore_ascii_case(prefix).then_some(path)
    });
    path.unwrap_or(name).to_owned()
}

#[cfg(test)]
mod tests {
    use super::KerberosKeySource::{Keytab, TicketCache};
    use super::*;

    fn read(options: &str) -> Result<KerberosLogin, String> {
        let line = format!("Krb5LoginModule required {options};");
        KerberosLogin::from_jaas(&JaasEntry::parse(&line).unwrap())
    }

    #[test]
    fn a_login_may_have_a_keytab_and_a_ticket_cache() {
        let both = read("useTicketCache=true renewTGT=true useKeyTab=true").unwrap();
        assert_eq!(both.sources, [Keytab(None), TicketCache(None)]);
        assert!(both.renews_tickets);
        let named = read("useKeyTab=TRUE keyTab=\"any:file:/k\" tryFirstPass=true").unwrap();
        assert_eq!(named.sources, [Keytab(Some("/k".to_owned()))]);
    }

    #[test]
    fn a_keytab_that_would_not_be_used_is_refused_by_name() {
        for option in ["keyTab", "keytab", "useKeytab"] {
            let error = read(&format!("useTicketCache=true {option}=x")).unwrap_err();
            assert!(error.contains(&format!("option {option} ")), "{error}");
        }
    }
}
