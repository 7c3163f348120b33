//! The key-value pairs that a client sends along with its token (RFC 7628, KIP-342).

use std::collections::BTreeMap;

/// A client's SASL extensions, such as Confluent Cloud's `logicalCluster`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SaslExtensions(pub(super) BTreeMap<String, String>);

impl SaslExtensions {
    /// Adds an extension, or replaces its value.
    ///
    /// # Errors
    /// The name or the value is not valid in an OAUTHBEARER message.
    pub fn insert(&mut self, name: &str, value: &str) -> Result<(), &'static str> {
        if name.is_empty() || name == "auth" || !name.bytes().all(|c| c.is_ascii_alphabetic()) {
            return Err("the name of an extension has only letters, and is not auth");
        }
        let is_valid = |c: u8| c.is_ascii_graphic() || b" \t\r\n".contains(&c);
        if value.is_empty() || !value.bytes().all(is_valid) {
            return Err("the value of an extension has one or more printable ASCII characters");
        }
        self.0.insert(name.to_owned(), value.to_owned());
        Ok(())
    }
}
