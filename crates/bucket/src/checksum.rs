//! Adds `Content-MD5` to uploads to GCS and Azure, for which `object_store` has no checksums.

use std::error::Error as StdError;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures_util::TryStreamExt as _;
use http::Method;
use http::header::AUTHORIZATION;
use http_body_util::BodyExt as _;
use md5::{Digest as _, Md5};
use object_store::azure::{AzureAuthorizer, AzureCredential};
use object_store::client::HttpRequest;

#[derive(Clone, Debug, Default)]
pub(crate) struct ContentMd5 {
    /// The signature with an account key covers `Content-MD5`, so such a request must be signed again.
    pub(crate) azure_key: Option<Arc<AzureCredential>>,
}

impl ContentMd5 {
    pub(crate) async fn add_to(
        &self,
        request: &mut HttpRequest,
    ) -> Result<(), Box<dyn StdError + Send + Sync>> {
        let account = shared_key_account(request);
        if request.method() != Method::PUT || (account.is_some() && self.azure_key.is_none()) {
            return Ok(());
        }
        let body = request.body().clone();
        let pieces: Vec<Bytes> = body.into_data_stream().try_collect().await?;
        // Hashing a part would delay the downloads on this thread by tens of milliseconds.
        let hash = move || pieces.iter().fold(Md5::new(), Md5::chain_update).finalize();
        let digest = BASE64_STANDARD.encode(tokio::task::spawn_blocking(hash).await?);
        request.headers_mut().insert("content-md5", digest.parse()?);
        if let (Some(account), Some(key)) = (account, &self.azure_key) {
            request.headers_mut().remove(AUTHORIZATION);
            AzureAuthorizer::new(key, &account).try_authorize(request)?;
        }
        Ok(())
    }
}

fn shared_key_account(request: &HttpRequest) -> Option<String> {
    let authorization = request.headers().get(AUTHORIZATION)?.to_str().ok()?;
    let (account, _signature) = authorization.strip_prefix("SharedKey ")?.split_once(':')?;
    Some(account.to_owned())
}
