//! Reads the JSON bodies of the console's API.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use axum::Json;
use axum::extract::Request;
use axum::extract::rejection::JsonRejection;
use serde::de::{DeserializeOwned, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use tokio::task::spawn_blocking;

use crate::body_budget::{BodyBudget, BodyReservation};
use crate::service::excerpt;
use crate::{ApiError, RequestUser, Result, browser_security};

/// The limit of every body that carries no record.
pub(crate) const BODY_BYTES_MAX: usize = 256 << 10;
/// The most configs in one request. A config takes far more memory on its way to the controller than its text does.
pub(crate) const CONFIG_COUNT_MAX: usize = 1000;

/// Reads a body and parses it on a blocking thread. A route calls this after it has checked the user's rights.
pub(crate) async fn read_json<T: DeserializeOwned + Send + 'static>(
    user: &RequestUser,
    mut request: Request,
    bytes_max: usize,
) -> Result<(T, BodyReservation)> {
    if !browser_security::has_json(request.headers()) {
        return Err(browser_security::not_json());
    }
    let extensions = request.extensions_mut();
    extensions.insert(user.clone());
    let budget: BodyBudget = extensions.remove().unwrap_or_default();
    let (bytes, reservation) = budget.read(request, bytes_max).await?;
    let parse = move || match Json::from_bytes(&bytes) {
        Ok(Json(parsed)) => Ok((parsed, reservation)),
        Err(rejection) => Err(rejected(rejection)),
    };
    spawn_blocking(parse).await?
}

fn rejected(rejection: JsonRejection) -> ApiError {
    ApiError::new(rejection.status(), excerpt(rejection))
}

/// Reads a list, and rejects it at the first item that is too many.
pub(crate) fn at_most<'de, D: Deserializer<'de>, T: Deserialize<'de>, const MAX: usize>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    deserializer.deserialize_seq(ListVisitor::<T, MAX>(PhantomData))
}

struct ListVisitor<T, const MAX: usize>(PhantomData<T>);

impl<'de, T: Deserialize<'de>, const MAX: usize> Visitor<'de> for ListVisitor<T, MAX> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a list of at most {MAX} items")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Vec<T>, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element()? {
            if items.len() == MAX {
                return Err(Error::invalid_length(MAX + 1, &self));
            }
            items.push(item);
        }
        Ok(items)
    }
}

/// Reads an object, and rejects it at the first entry that is too many.
pub(crate) fn entries_at_most<'de, D, K, V, const MAX: usize>(
    deserializer: D,
) -> Result<BTreeMap<K, V>, D::Error>
where
    D: Deserializer<'de>,
    K: Deserialize<'de> + Ord,
    V: Deserialize<'de>,
{
    deserializer.deserialize_map(EntriesVisitor::<K, V, MAX>(PhantomData))
}

struct EntriesVisitor<K, V, const MAX: usize>(PhantomData<(K, V)>);

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>, const MAX: usize> Visitor<'de>
    for EntriesVisitor<K, V, MAX>
{
    type Value = BTreeMap<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an object with at most {MAX} entries")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = BTreeMap::new();
        while let Some((key, value)) = map.next_entry()? {
            entries.insert(key, value);
            if entries.len() > MAX {
                return Err(Error::invalid_length(MAX + 1, &self));
            }
        }
        Ok(entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_items_are_rejected_before_the_end_is_read() {
        let mut list = serde_json::Deserializer::from_str("[1,2,3,");
        let error = at_most::<_, u8, 2>(&mut list).expect_err("three items");
        assert!(error.to_string().contains("at most 2 items"), "{error}");
        let mut object = serde_json::Deserializer::from_str(r#"{"a":1,"b":2,"#);
        let error = entries_at_most::<_, String, u8, 1>(&mut object).expect_err("two entries");
        assert!(error.to_string().contains("at most 1 entries"), "{error}");
    }

    #[test]
    fn an_error_names_the_field_and_quotes_only_the_start_of_its_value() {
        let body = format!(r#"{{"repeat":"{}"}}"#, "\x7f".repeat(100_000));
        let rejection = Json::<BTreeMap<String, u8>>::from_bytes(body.as_bytes()).unwrap_err();
        let message = rejected(rejection).detail.message;
        assert!(message.contains("repeat: invalid type"), "{message}");
        assert!(message.len() < 10_000);
    }
}
