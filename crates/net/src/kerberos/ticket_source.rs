//! The keytabs and ticket caches from which a client gets its tickets. All functions block.

use std::sync::atomic::{AtomicU64, Ordering};
use std::{env, fmt};

use security::kerberos::{KerberosKeySource, KerberosLogin, keytab_path};

use super::KerberosAcceptor;
use super::error::GssError;
use super::library::{self, GssCredential, GssName, Krb5Config};

/// A part of the names of the caches for keytabs. They are never freed, so clients with the same keytab share one.
static CACHE_GENERATION: AtomicU64 = AtomicU64::new(0);

#[derive(Debug)]
pub(super) enum TicketSource {
    Keytab(String),
    /// `None` is the library's default.
    Cache(Option<String>),
}

impl TicketSource {
    /// The sources in the order in which they are tried. For a default, that is the library's and then Java's.
    pub(super) fn all_of(login: &KerberosLogin) -> Vec<Self> {
        let mut sources = Vec::new();
        for source in &login.sources {
            match source {
                // Only the cache can name the user.
                KerberosKeySource::Keytab(_)
                    if login.principal.is_none() && login.sources.len() > 1 => {}
                KerberosKeySource::Keytab(Some(path)) => sources.push(Self::Keytab(path.clone())),
                KerberosKeySource::Keytab(None) => {
                    let name = Krb5Config::read().and_then(|config| config.default_keytab());
                    sources.extend(name.as_deref().map(keytab_path).map(Self::Keytab));
                    let path = env::home_dir().unwrap_or_default().join("krb5.keytab");
                    sources.push(Self::Keytab(path.display().to_string()));
                }
                KerberosKeySource::TicketCache(name) => {
                    sources.push(Self::Cache(name.clone()));
                    if name.is_none() {
                        sources.extend(java_default_cache().map(Some).map(Self::Cache));
                    }
                }
            }
        }
        sources
    }

    pub(super) fn acquire(&self, principal: Option<&str>) -> Result<GssCredential, GssError> {
        library::check_installed()?;
        super::check_config_file()?;
        let store = match self {
            Self::Keytab(keytab) => {
                let missing = || "set the option principal, or sasl.kerberos.principal".to_owned();
                let principal = principal.ok_or_else(missing)?;
                // Of a wrong keytab, the library would tell an initiator only that it has no credentials.
                KerberosAcceptor { principal, keytab }.credential()?;
                // The library renews the tickets in this cache, and leaves the user's own cache alone.
                let generation = CACHE_GENERATION.load(Ordering::Relaxed);
                let cache = format!("MEMORY:{generation} {principal} {keytab}");
                vec![
                    (c"client_keytab", format!("FILE:{keytab}")),
                    (c"ccache", cache),
                ]
            }
            Self::Cache(name) => Vec::from_iter(name.clone().map(|name| (c"ccache", name))),
        };
        let name = principal.map(GssName::principal).transpose()?;
        GssCredential::of_initiator(&name.unwrap_or_default(), &store)
    }

    /// Makes all keytabs start with an empty cache.
    pub(super) fn discard_keytab_tickets() {
        CACHE_GENERATION.fetch_add(1, Ordering::Relaxed);
    }
}

impl fmt::Display for TicketSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Keytab(path) => write!(f, "the keytab {path}"),
            Self::Cache(Some(name)) => write!(f, "the ticket cache {name} of kinit"),
            Self::Cache(None) => write!(f, "the ticket cache of kinit"),
        }
    }
}

/// The file that Java reads, whatever `default_ccache_name` says. Anybody can create it, so its owner is checked.
fn java_default_cache() -> Option<String> {
    let user = rustix::process::getuid().as_raw();
    let path = format!("/tmp/krb5cc_{user}");
    let is_own = rustix::fs::lstat(&path).is_ok_and(|file| file.st_uid == user);
    (is_own && env::var_os("KRB5CCNAME").is_none()).then_some(path)
}
