//! Validates the tickets of clients. It never contacts a KDC.

use rustix::fs::{Access, access};
use security::kerberos::KerberosShortNamer;
use security::sasl::{AcceptedTicket, SaslError};

use super::library::{self, GssCredential, GssName, KerberosContext};

/// A listener's principal. Each login reads the keytab and `krb5.conf`, so changes need no restart.
#[derive(Clone, Copy, Debug)]
pub struct KerberosAcceptor<'a> {
    /// Tickets for the keytab's other principals are rejected.
    pub principal: &'a str,
    /// The keytab's path.
    pub keytab: &'a str,
}

impl KerberosAcceptor<'_> {
    /// Loads the library, and looks for the principal in the keytab. Blocks.
    ///
    /// # Errors
    /// Names what is missing.
    pub fn check(self, rules: &KerberosShortNamer) -> Result<(), String> {
        self.credential()?;
        if rules.has_default() && default_realm().is_none() {
            return Err(format!(
                "krb5.conf has no default_realm, which the principal rule DEFAULT needs{}",
                super::indentation_remedy()
            ));
        }
        Ok(())
    }

    pub(super) fn credential(self) -> Result<GssCredential, String> {
        let Self { principal, keytab } = self;
        library::check_installed()?;
        super::check_config_file()?;
        access(keytab, Access::READ_OK)
            .map_err(|error| format!("the keytab {keytab} cannot be read: {error}"))?;
        let name = GssName::principal(principal)
            .map_err(|error| format!("the principal {principal} cannot be resolved: {error}"))?;
        GssCredential::of_acceptor(&name, keytab)
            .map_err(|error| format!("the keytab {keytab} has no key for {principal}: {error}"))
    }

    /// Validates a client's first message, and maps its principal to a user. Blocks.
    ///
    /// # Errors
    /// [`SaslError::Kerberos`].
    pub fn accept(
        self,
        ticket: &[u8],
        rules: &KerberosShortNamer,
    ) -> Result<AcceptedTicket, SaslError> {
        // The keytab may be being replaced.
        let credential = self.credential().map_err(|reason| SaslError::Kerberos {
            reason,
            for_client: None,
        })?;
        let (context, proof) = KerberosContext::accept(credential, ticket)?;
        let principal = context.peer.text()?;
        // RFC 8062 lets anybody get a ticket with this name.
        let is_anonymous = principal.starts_with("WELLKNOWN/ANONYMOUS@");
        let realm = default_realm().unwrap_or_default();
        let user = rules.short_name(&principal, &realm);
        let Some(user) = user.filter(|_| !is_anonymous) else {
            let reason = format!(
                "sasl.kerberos.principal.to.local.rules maps {principal:?} to no user; default_realm is {realm:?}"
            );
            return Err(SaslError::Kerberos {
                for_client: Some(reason.clone()),
                reason,
            });
        };
        Ok(AcceptedTicket {
            context: Box::new(context),
            proof,
            user,
        })
    }
}

fn default_realm() -> Option<String> {
    let completed = GssName::principal("user").ok()?.text().ok()?;
    completed.strip_prefix("user@").map(str::to_owned)
}
