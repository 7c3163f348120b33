//! Who asks.

use std::fmt;
use std::sync::Arc;

/// The type of all principals that Kafka and this software make.
const USER: &str = "User";

/// A type and a name, written as `User:alice`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(alias = "KafkaPrincipal")]
pub struct Principal {
    text: Arc<str>,
}

impl Principal {
    /// The user of that name.
    #[must_use]
    pub fn user(name: &str) -> Self {
        let text = format!("{USER}:{name}").into();
        Self { text }
    }

    /// A client of a listener without authentication.
    #[must_use]
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    /// Reads `TYPE:NAME`; `None` without a colon or a type. The name may have colons of its own.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (kind, _name) = text.split_once(':')?;
        (!kind.is_empty()).then(|| Self { text: text.into() })
    }

    /// The type without the name.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.text.split_once(':').map_or("", |(kind, _)| kind)
    }

    /// The name without the type.
    #[must_use]
    pub fn name(&self) -> &str {
        self.text.split_once(':').map_or("", |(_, name)| name)
    }

    /// Type and name.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_colon_ends_the_type() {
        let principal = Principal::parse("User:CN=a:b,O=c").expect("a principal");
        assert_eq!(principal.name(), "CN=a:b,O=c");
        assert_eq!(principal, Principal::user("CN=a:b,O=c"));
        assert_eq!(Principal::parse("alice"), None);
        assert_eq!(Principal::parse(":alice"), None);
    }
}
