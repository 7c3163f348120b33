//! Reads schemas from the cluster's registry with a user's rights, and keeps them parsed.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;

use axum::http::StatusCode;
use inspect::schema_records::{
    SchemaEncoder, SchemaLookupResult, SchemaSource, on_worker, refuse_encoding_rules,
};
use parking_lot::Mutex;
use registry::{RegistryRequest, SchemaBundle};
use schemas::ParsedSchema;
use schemas::wire::SchemaId;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::{ApiError, RequestUser, Result};

/// A cache forgets all its schemas when they take more memory than this.
const PARSED_BYTES_MAX: usize = 64 << 20;

/// Parsed schemas, shared by all users. The registry is still queried, because it checks who may read a schema.
#[derive(Clone, Debug, Default)]
pub(crate) struct ParsedSchemaCache(Arc<Mutex<HashMap<SchemaId, Arc<Entry>>>>);

type Entry = (SchemaBundle, Arc<ParsedSchema>);

impl ParsedSchemaCache {
    /// Parses what the registry has returned for this ID, unless that has been done. The inner error is the parser's.
    pub(crate) async fn parse(
        &self,
        id: SchemaId,
        bundle: SchemaBundle,
    ) -> Result<schemas::Result<Arc<ParsedSchema>>> {
        let known = self.0.lock().get(&id).cloned();
        if let Some(known) = known.filter(|entry| entry.0.has_schema_of(&bundle)) {
            return Ok(Ok(Arc::clone(&known.1)));
        }
        let (schema, bundle) = on_worker(move || (bundle.parse().map(Arc::new), bundle)).await?;
        if let Ok(schema) = &schema {
            let mut parsed = self.0.lock();
            let sizes = parsed.values().map(|entry| entry.1.size_bytes() + 4096);
            if sizes.sum::<usize>() > PARSED_BYTES_MAX {
                parsed.clear();
            }
            parsed.insert(id, Arc::new((bundle, Arc::clone(schema))));
        }
        Ok(schema)
    }
}

/// The schemas that a user of the console may read.
#[derive(Clone, Debug)]
pub(crate) struct UserSchemaSource {
    user: RequestUser,
    cache: ParsedSchemaCache,
}

impl UserSchemaSource {
    pub(crate) fn new(user: &RequestUser, cache: ParsedSchemaCache) -> Self {
        let user = user.clone();
        Self { user, cache }
    }

    /// The encoder for the latest version of a subject.
    pub(crate) async fn encoder(&self, subject: &str) -> Result<SchemaEncoder> {
        #[derive(Deserialize)]
        struct Version {
            id: i32,
        }

        let latest = RegistryRequest::new("GET", &["subjects", subject, "versions", "latest"]);
        let Version { id } = self.ask(latest).await?;
        let schema = self.parsed(SchemaId::Number(id), subject).await?;
        Ok(SchemaEncoder { id, schema })
    }

    async fn parsed(&self, id: SchemaId, subject: &str) -> Result<Arc<ParsedSchema>> {
        let request = RegistryRequest::new("GET", &["v1", "bundles", &id.to_string()]);
        let bundle: SchemaBundle = self.ask(request.with("subject", subject)).await?;
        refuse_encoding_rules(id, bundle.is_encoded).map_err(ApiError::bad_input)?;
        let parsed = self.cache.parse(id, bundle).await?;
        parsed.map_err(|error| ApiError::bad_input(format!("schema {id} is invalid: {error}")))
    }

    async fn ask<T: DeserializeOwned>(&self, request: RegistryRequest) -> Result<T> {
        if !self.user.has_registry() {
            let error = ApiError::not_found("the schema registry is not enabled on this broker");
            return Err(error.hint("set schema.registry.listeners"));
        }
        let response = self.user.ask_registry(request).await?;
        let status = StatusCode::from_u16(response.status).unwrap_or(StatusCode::BAD_GATEWAY);
        if status != StatusCode::OK {
            return Err(ApiError::new(status, response.message()));
        }
        serde_json::from_value(response.body)
            .map_err(|error| ApiError::new(StatusCode::BAD_GATEWAY, error.to_string()))
    }
}

impl SchemaSource for UserSchemaSource {
    /// The console shows the bytes of a record whatever has become of its schema.
    type Error = Infallible;

    async fn schema(&self, id: SchemaId, subject: &str) -> Result<SchemaLookupResult, Infallible> {
        let parsed = self.parsed(id, subject).await;
        Ok(parsed.map_err(|error| error.detail.message))
    }
}
