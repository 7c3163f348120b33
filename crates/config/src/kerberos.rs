//! The keys with which a listener accepts Kerberos tickets.

use security::jaas::JaasEntry;
use security::kerberos::{KerberosKeySource, KerberosLogin, KerberosShortNamer};
use security::sasl::SaslMechanism;

use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::{listener_prefix, sasl};

const RULES: &str = "sasl.kerberos.principal.to.local.rules";
const SERVICE_NAME: &str = "sasl.kerberos.service.name";

/// The keys that are about GSSAPI alone.
pub(crate) const KEYS: [&str; 2] = [RULES, SERVICE_NAME];

/// The Kerberos settings of one listener.
#[derive(Clone, Debug)]
pub struct KerberosServerConfig {
    /// The broker's principal, such as `kafka/host@REALM`.
    pub principal: String,
    /// The path of the keytab with its keys.
    pub keytab: String,
    /// Maps the principals of clients to users.
    pub rules: KerberosShortNamer,
    service_name: Option<String>,
}

/// The value for the listener's mechanism, for the listener, or for the node.
fn find<'p>(properties: &'p Properties, listener: &str, key: &str) -> Option<&'p str> {
    let text = |key: &str| listener_prefix::text(properties, listener, key);
    text(&format!("gssapi.{key}")).or_else(|| text(key))
}

/// Whether the listener has a login module for Kerberos.
pub(crate) fn has_login(properties: &Properties, listener: &str) -> bool {
    find(properties, listener, sasl::JAAS).is_some_and(|line| line.contains(KerberosLogin::MODULE))
}

impl KerberosServerConfig {
    pub(crate) fn read(properties: &Properties, listener: &str) -> Result<Self, StartupProblem> {
        let find = |key| find(properties, listener, key);
        let line = find(sasl::JAAS);
        let wrong = |reason: String| {
            let key = listener_prefix::join(listener, &sasl::jaas_key(SaslMechanism::Gssapi));
            let remedy = "write com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true \
                 storeKey=true keyTab=\"FILE\" principal=\"kafka/HOST@REALM\";";
            StartupProblem::new(&key, line.map(|_| "[hidden]"), reason, remedy)
        };
        let incomplete = || wrong("GSSAPI needs the broker's keytab and principal".to_owned());
        let login = JaasEntry::parse(line.ok_or_else(incomplete)?)
            .map_err(|error| format!("it {error}"))
            .and_then(|jaas| KerberosLogin::from_jaas(&jaas)?.with_service_name(find(SERVICE_NAME)))
            .map_err(wrong)?;
        let (Some(principal), Some(KerberosKeySource::Keytab(Some(keytab)))) =
            (login.principal, login.sources.into_iter().next())
        else {
            return Err(incomplete());
        };
        let rules = KerberosShortNamer::parse(find(RULES).unwrap_or("DEFAULT")).map_err(|reason| {
            let remedy = "write DEFAULT or RULE:[n:format](pattern)s/pattern/replacement/, with commas between the rules";
            StartupProblem::new(RULES, find(RULES), reason, remedy)
        })?;
        Ok(Self {
            principal,
            keytab,
            rules,
            service_name: login.service_name,
        })
    }

    /// As in Kafka, the principal decides which tickets are accepted.
    pub(crate) fn service_name_warning(&self) -> Option<StartupWarning> {
        let (configured, principal) = (self.service_name.as_ref()?, &self.principal);
        let actual = principal.split(['/', '@']).next()?;
        let message = format!(
            "the broker's principal is {principal}, so clients must use {actual} instead of {configured}"
        );
        (actual != configured).then(|| StartupWarning::new(SERVICE_NAME, message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sasl::SaslServerConfig;

    const KEYTAB: &str = "useKeyTab=true storeKey=true keyTab=\"file:/k\" principal=\"kafka/h@A\"";

    fn read(options: &str, more: &str) -> Result<KerberosServerConfig, String> {
        let text = format!(
            "listener.name.out.gssapi.sasl.jaas.config=Krb5LoginModule required {options};\n{more}"
        );
        let read = SaslServerConfig::read(&Properties::parse(&text).unwrap(), "OUT");
        read.map(|sasl| sasl.kerberos.unwrap())
            .map_err(|problem| problem.to_string())
    }

    #[test]
    fn gssapi_is_the_default_mechanism_and_a_listener_can_have_its_own_rules() {
        let more =
            format!("{RULES}=DEFAULT\nlistener.name.out.{RULES}=RULE:[1:$0]\n{SERVICE_NAME}=other");
        let config = read(KEYTAB, &more).unwrap();
        assert_eq!([&config.principal, &config.keytab], ["kafka/h@A", "/k"]);
        assert_eq!(config.rules.short_name("ana@B", "B").unwrap(), "B");
        assert!(config.service_name_warning().is_some());
    }

    #[test]
    fn kerberos_options_that_cannot_act_are_refused_by_name() {
        for (option, more, expected) in [
            ("credsType=both", "", "option credsType"),
            ("keytab=x", "", "option keytab"),
            ("keyTab=\"\"", "", "keytab and principal"),
            ("principal=\"\"", "", "keytab and principal"),
            (
                "useKeyTab=false keyTab=\"\" useTicketCache=true",
                "",
                "keytab and principal",
            ),
            (
                "serviceName=a",
                "sasl.kerberos.service.name=b",
                "serviceName is a",
            ),
            (
                "",
                &format!("{RULES}=RULE:^CN=(.*)/$1/"),
                "not a valid rule",
            ),
        ] {
            let problem = read(&format!("{KEYTAB} {option}"), more).unwrap_err();
            assert!(problem.contains(expected), "{problem}");
        }
    }
}
