//! Gets a client's tickets for brokers.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;

use parking_lot::Mutex;
use security::kerberos::KerberosLogin;
use security::sasl::SaslClient;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::error::{GssError, GssErrorKind};
use super::library::KerberosContext;
use super::service_name::ServiceNameForm;
use super::ticket_source::TicketSource;
use super::{renewal, run_with_permit};
use crate::login::{Error, SaslCredential};

/// librdkafka's default. Java has none.
const DEFAULT_SERVICE: &str = "kafka";

/// A context, with its first message for the broker.
type Initiated = (KerberosContext, Vec<u8>);

/// A client's Kerberos identity.
#[derive(Clone, Debug)]
pub struct KerberosInitiator {
    login: Arc<KerberosLogin>,
    /// One login runs at a time, so that the others find its tickets in the cache.
    permits: Arc<Semaphore>,
    history: Arc<LoginHistory>,
}

#[derive(Debug)]
struct LoginHistory {
    /// From then on no failure is final, because a late `kinit` or a new keytab can end it.
    has_had_ticket: AtomicBool,
    /// The hosts whose principal has the canonical name. Their next login finds its ticket in the cache without the KDC.
    canonical_hosts: Mutex<BTreeSet<String>>,
    renewal: Once,
}

impl KerberosInitiator {
    /// Loads and reads nothing yet.
    #[must_use]
    pub fn new(login: KerberosLogin) -> Self {
        Self {
            login: Arc::new(login),
            permits: Arc::new(Semaphore::new(1)),
            history: Arc::new(LoginHistory {
                has_had_ticket: AtomicBool::new(false),
                canonical_hosts: Mutex::default(),
                renewal: Once::new(),
            }),
        }
    }

    /// A credential for one login to the broker on this host. It takes at most half of the timeout, so that a silent KDC is
    /// reported before the caller gives up.
    ///
    /// # Errors
    /// [`Error::NoTicket`].
    pub async fn credential(
        &self,
        host: &str,
        api_timeout: Duration,
    ) -> Result<SaslCredential, Error> {
        let (initiator, target) = (self.clone(), host.to_owned());
        let initiating = run_with_permit(&self.permits, move || initiator.try_sources(&target));
        let (source, (context, ticket)) = match timeout(api_timeout / 2, initiating).await {
            Ok(Some(outcome)) => outcome?,
            Ok(None) => {
                return Err(self.no_ticket(host, "no thread can be started".to_owned(), false));
            }
            Err(_elapsed) => {
                return Err(self.no_ticket(host, "the KDC has not responded".to_owned(), false));
            }
        };
        self.history.has_had_ticket.store(true, Ordering::Relaxed);
        if let (TicketSource::Cache(name), true) = (source, self.login.renews_tickets) {
            let renewing = renewal::keep_renewed(Arc::downgrade(&self.login), name);
            self.history
                .renewal
                .call_once(|| drop(tokio::spawn(renewing)));
        }
        let client = SaslClient::gssapi(Box::new(context));
        Ok(SaslCredential::Ticket(Box::new(client), ticket))
    }

    /// Uses the first source that yields a ticket. Blocks.
    fn try_sources(&self, host: &str) -> Result<(TicketSource, Initiated), Error> {
        let mut reasons = Vec::new();
        let mut is_final = !self.history.has_had_ticket.load(Ordering::Relaxed);
        for source in TicketSource::all_of(&self.login) {
            let outcome = match (self.try_names(&source, host), &source) {
                // The library hides why a renewal has failed, and delays the next one, unless the cache is empty.
                (Err(error), TicketSource::Keytab(_)) if error.kind() == GssErrorKind::Expired => {
                    TicketSource::discard_keytab_tickets();
                    self.try_names(&source, host)
                }
                (outcome, _) => outcome,
            };
            match outcome {
                Ok(initiated) => return Ok((source, initiated)),
                Err(error) => {
                    is_final &= error.kind() != GssErrorKind::UnreachableKdc;
                    reasons.push(format!("with {source}: {error}"));
                }
            }
        }
        let reason = reasons.join("; ") + &super::indentation_remedy();
        Err(self.no_ticket(host, reason, is_final))
    }

    /// Uses the first form of the broker's principal that yields a ticket. Blocks.
    fn try_names(&self, source: &TicketSource, host: &str) -> Result<Initiated, GssError> {
        let canonical_hosts = &self.history.canonical_hosts;
        let mut forms = [ServiceNameForm::Literal, ServiceNameForm::Canonical];
        if canonical_hosts.lock().contains(host) {
            forms.reverse();
        }
        let acquire = || source.acquire(self.login.principal.as_deref());
        let initiate = |credential, form: ServiceNameForm| {
            let initiated =
                KerberosContext::initiate(credential, form.name(self.service(), host)?)?;
            match form {
                ServiceNameForm::Literal => canonical_hosts.lock().remove(host),
                ServiceNameForm::Canonical => canonical_hosts.lock().insert(host.to_owned()),
            };
            Ok::<_, GssError>(initiated)
        };
        initiate(acquire()?, forms[0]).or_else(|first| {
            initiate(acquire()?, forms[1]).map_err(|second| match second.kind() {
                GssErrorKind::UnknownService => first,
                _ => second,
            })
        })
    }

    fn service(&self) -> &str {
        self.login
            .service_name
            .as_deref()
            .unwrap_or(DEFAULT_SERVICE)
    }

    fn no_ticket(&self, host: &str, reason: String, is_final: bool) -> Error {
        Error::NoTicket {
            wanted: format!("{}/{host}", self.service()),
            reason,
            is_final,
        }
    }
}
