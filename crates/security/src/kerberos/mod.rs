//! Kafka's Kerberos configuration. The SASL exchange is in [`sasl`](crate::sasl), and all cryptography is MIT's.

mod login;
mod short_namer;

pub use login::{KerberosKeySource, KerberosLogin, keytab_path};
pub use short_namer::KerberosShortNamer;
