//! Reads values that were checked already, so that reading cannot fail.

use std::time::Duration;

use security::token::TokenSecretKey;

use crate::key::{ConfigKey, ConfigKeyScope};
use crate::properties::Properties;
use crate::table;
use crate::validator::ConfigValidator;
use crate::value::ConfigValue;

/// Reads broker keys: the operator's value, or the default.
pub(crate) struct BrokerConfigReader<'a> {
    pub(crate) properties: &'a Properties,
}

impl<'a> BrokerConfigReader<'a> {
    pub(crate) const fn new(properties: &'a Properties) -> Self {
        Self { properties }
    }

    /// The value of a key. The key must exist.
    pub(crate) fn read<T: FromValue>(&self, name: &str) -> T {
        let key =
            table::key(ConfigKeyScope::Broker, name).expect("a key named in this crate is known");
        T::from_value(self.value(key))
    }

    /// The operator's text, if the key is set.
    pub(crate) fn text(&self, name: &str) -> Option<&'a str> {
        self.properties.get(name).map(str::trim)
    }

    fn value(&self, key: &ConfigKey) -> Option<ConfigValue> {
        let given = self.properties.get(key.name());
        let value = given.and_then(|text| key.validate(text).ok());
        let value = value.or_else(|| ConfigValue::parse(key.kind(), key.default_text()?).ok())?;
        Some(match (key.validator(), value) {
            (ConfigValidator::AtLeastOrNegative(_), ConfigValue::Whole(n)) if n < 0 => {
                ConfigValue::Whole(i64::MAX)
            }
            (_, value) => value,
        })
    }
}

/// A type of settings. Values that do not fit saturate; they were refused before.
pub(crate) trait FromValue {
    fn from_value(value: Option<ConfigValue>) -> Self;
}

impl FromValue for i64 {
    fn from_value(value: Option<ConfigValue>) -> Self {
        match value {
            Some(ConfigValue::Whole(n)) => n,
            _ => 0,
        }
    }
}

impl FromValue for i32 {
    fn from_value(value: Option<ConfigValue>) -> Self {
        Self::try_from(i64::from_value(value)).unwrap_or(Self::MAX)
    }
}

impl FromValue for bool {
    fn from_value(value: Option<ConfigValue>) -> Self {
        matches!(value, Some(ConfigValue::Boolean(true)))
    }
}

impl FromValue for Option<bool> {
    fn from_value(value: Option<ConfigValue>) -> Self {
        value.map(|value| bool::from_value(Some(value)))
    }
}

/// Milliseconds. Negative values become 0.
impl FromValue for Duration {
    fn from_value(value: Option<ConfigValue>) -> Self {
        let ms = i64::from_value(value);
        Self::from_millis(u64::try_from(ms).unwrap_or_default())
    }
}

impl FromValue for Option<String> {
    fn from_value(value: Option<ConfigValue>) -> Self {
        match value {
            Some(ConfigValue::Text(text)) if !text.is_empty() => Some(text),
            _ => None,
        }
    }
}

impl FromValue for Option<TokenSecretKey> {
    fn from_value(value: Option<ConfigValue>) -> Self {
        Option::<String>::from_value(value).and_then(|text| TokenSecretKey::new(&text))
    }
}

impl FromValue for Vec<String> {
    fn from_value(value: Option<ConfigValue>) -> Self {
        match value {
            Some(ConfigValue::List(items)) => items,
            _ => Self::new(),
        }
    }
}
