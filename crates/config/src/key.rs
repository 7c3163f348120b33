//! The properties of a configuration key.

use std::fmt;

use crate::validator::ConfigValidator;
use crate::value::ConfigType;

/// The type of resource that a key configures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ConfigKeyScope {
    /// A node: `server.properties` and dynamic broker configs.
    Broker,
    /// A topic.
    Topic,
    /// A group, of any type.
    Group,
    /// A client metrics subscription (KIP-714).
    ClientMetrics,
}

impl fmt::Display for ConfigKeyScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Broker => "broker",
            Self::Topic => "topic",
            Self::Group => "group",
            Self::ClientMetrics => "client metrics",
        })
    }
}

/// How a broker key may change while the node runs. Keys of other scopes can always change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum UpdateMode {
    /// Only with a restart.
    ReadOnly,
    /// For one broker at a time.
    PerBroker,
    /// For one broker or for all.
    ClusterWide,
}

/// A configuration key. The table has it as constant data; compare keys by [`ConfigKey::name`].
#[derive(Clone, Copy, Debug)]
pub struct ConfigKey {
    name: &'static str,
    kind: ConfigType,
    default: Option<&'static str>,
    validator: ConfigValidator,
    mode: UpdateMode,
    synonyms: &'static [&'static str],
    hidden: bool,
}

impl ConfigKey {
    /// The name, as in `server.properties`.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// The type of the value.
    #[must_use]
    pub const fn kind(&self) -> ConfigType {
        self.kind
    }

    /// The default as text; `None` for null. It is Kafka's, with the few exceptions in docs/kafka.md.
    #[must_use]
    pub const fn default_text(&self) -> Option<&'static str> {
        self.default
    }

    /// The condition for values, in addition to the type.
    #[must_use]
    pub const fn validator(&self) -> ConfigValidator {
        self.validator
    }

    /// Whether and how a broker key can change at run time.
    #[must_use]
    pub const fn mode(&self) -> UpdateMode {
        self.mode
    }

    /// For a key of a topic or group: the broker keys that apply if it is not set, in order of precedence.
    #[must_use]
    pub const fn synonym_names(&self) -> &'static [&'static str] {
        self.synonyms
    }

    /// The name as a list of one element.
    pub(crate) const fn own_name(&'static self) -> &'static [&'static str] {
        std::slice::from_ref(&self.name)
    }

    /// Whether `DescribeConfigs` leaves out the key.
    #[must_use]
    pub const fn is_hidden(&self) -> bool {
        self.hidden
    }

    /// Whether the value must never be shown.
    #[must_use]
    pub const fn is_sensitive(&self) -> bool {
        matches!(self.kind, ConfigType::Password)
    }
}

/// The functions with which the table is written.
impl ConfigKey {
    const fn new(name: &'static str, kind: ConfigType) -> Self {
        Self {
            name,
            kind,
            default: None,
            validator: ConfigValidator::Any,
            mode: UpdateMode::ReadOnly,
            synonyms: &[],
            hidden: false,
        }
    }

    pub(crate) const fn default(mut self, text: &'static str) -> Self {
        self.default = Some(text);
        self
    }

    pub(crate) const fn with_validator(mut self, validator: ConfigValidator) -> Self {
        self.validator = validator;
        self
    }

    pub(crate) const fn at_least(self, min: i64) -> Self {
        self.with_validator(ConfigValidator::Between(min, i64::MAX))
    }

    pub(crate) const fn at_least_or_negative(self, min: i64) -> Self {
        self.with_validator(ConfigValidator::AtLeastOrNegative(min))
    }

    pub(crate) const fn between(self, min: i64, max: i64) -> Self {
        self.with_validator(ConfigValidator::Between(min, max))
    }

    pub(crate) const fn within(self, min: f64, max: f64) -> Self {
        self.with_validator(ConfigValidator::Within(min, max))
    }

    pub(crate) const fn one_of(self, words: &'static [&'static str]) -> Self {
        self.with_validator(ConfigValidator::OneOf(words))
    }

    pub(crate) const fn one_of_any_case(self, words: &'static [&'static str]) -> Self {
        self.with_validator(ConfigValidator::OneOfAnyCase(words))
    }

    pub(crate) const fn non_empty(self) -> Self {
        self.with_validator(ConfigValidator::NonEmpty)
    }

    pub(crate) const fn cluster_wide(mut self) -> Self {
        self.mode = UpdateMode::ClusterWide;
        self
    }

    pub(crate) const fn per_broker(mut self) -> Self {
        self.mode = UpdateMode::PerBroker;
        self
    }

    pub(crate) const fn synonyms(mut self, names: &'static [&'static str]) -> Self {
        self.synonyms = names;
        self
    }

    pub(crate) const fn hidden(mut self) -> Self {
        self.hidden = true;
        self
    }
}

macro_rules! constructors {
    ($($function:ident $kind:ident,)*) => {
        $(pub(crate) const fn $function(name: &'static str) -> ConfigKey {
            ConfigKey::new(name, ConfigType::$kind)
        })*
    };
}

constructors! {
    boolean Boolean,
    string String,
    int Int,
    short Short,
    long Long,
    double Double,
    list List,
    class Class,
    password Password,
}
