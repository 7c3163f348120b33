//! The keys of Aiven's tiered storage plugin for Kafka, as fallbacks for Raudal's own.

use super::URL;
use super::bucket::{
    AZURE_ACCOUNT, AZURE_KEY, AZURE_SAS, ENDPOINT, GCS_KEY_FILE, GCS_KEY_JSON, REGION, S3_KEY_ID,
    S3_PATH_STYLE, S3_SECRET, S3_TOKEN,
};
use super::source::{BucketKeySource, BucketSetting, non_empty};
use super::url::BucketProvider::{self, Azure, File, Gcs, S3};
use super::url::BucketUrl;
use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;

pub(super) const DEFAULT_PREFIX: &str = "rsm.config.";

/// The plugin's keys below `storage.`, each with Raudal's key.
const LOCATION_KEYS: &[(BucketProvider, &str, &str)] = &[
    (Gcs, "gcs.endpoint.url", ENDPOINT),
    (S3, "s3.endpoint.url", ENDPOINT),
    (S3, "s3.region", REGION),
    (S3, "s3.path.style.access.enabled", S3_PATH_STYLE),
    (Azure, "azure.endpoint.url", ENDPOINT),
    (Azure, "azure.account.name", AZURE_ACCOUNT),
];
const CREDENTIAL_KEYS: &[(BucketProvider, &str, &str)] = &[
    (Gcs, "gcs.credentials.path", GCS_KEY_FILE),
    (Gcs, "gcs.credentials.json", GCS_KEY_JSON),
    (S3, "aws.access.key.id", S3_KEY_ID),
    (S3, "aws.secret.access.key", S3_SECRET),
    (S3, "aws.session.token", S3_TOKEN),
    (Azure, "azure.account.key", AZURE_KEY),
    (Azure, "azure.sas.token", AZURE_SAS),
];

pub(super) fn prefix(properties: &Properties) -> &str {
    non_empty(properties, "remote.log.storage.manager.impl.prefix").unwrap_or(DEFAULT_PREFIX)
}

/// Ignoring the plugin's encryption would upload in the clear what the operator expects to be encrypted.
pub(super) fn refuse_encryption(properties: &Properties) -> Result<(), StartupProblem> {
    let key = format!("{}encryption.enabled", prefix(properties));
    match non_empty(properties, &key) {
        Some(value) if !value.eq_ignore_ascii_case("false") => Err(StartupProblem::new(
            &key,
            Some(value),
            "client-side encryption is not supported, so records would be uploaded without it",
            "remove this key to rely on the bucket's own encryption, or set remote.log.storage.system.enable=false",
        )),
        _ => Ok(()),
    }
}

pub(super) fn notice(url: &BucketUrl) -> StartupWarning {
    let message = format!(
        "not set; using {url}, from the keys of Aiven's plugin. The metadata, the internal topics \
         and tiered topics are uploaded there. Objects that the plugin wrote are neither read nor deleted"
    );
    StartupWarning::new(URL, message)
}

/// The URL of the plugin's bucket, if the plugin is configured.
pub(super) fn url(
    source: &mut BucketKeySource<'_>,
) -> Result<Option<BucketSetting>, StartupProblem> {
    let prefix = prefix(source.properties);
    let Some(class) = source.take(&format!("{prefix}storage.backend.class")) else {
        return Ok(None);
    };
    let remedy = format!("set {URL}");
    let (provider, name) = match class.value.rsplit('.').next() {
        Some("GcsStorage") => (Gcs, "gcs.bucket.name"),
        Some("S3Storage") => (S3, "s3.bucket.name"),
        Some("AzureBlobStorage") => (Azure, "azure.container.name"),
        Some("FileSystemStorage") => (File, "root"),
        _ => return Err(class.problem("this storage backend is not supported", &remedy)),
    };
    let key = format!("{prefix}storage.{name}");
    let Some(bucket) = source.take(&key) else {
        return Err(StartupProblem::new(
            &key,
            None,
            "the storage backend needs it",
            remedy,
        ));
    };
    let mut value = format!("{}://{}", provider.scheme(), resolved(bucket)?.value);
    if let Some(key_prefix) = source.take(&format!("{prefix}key.prefix")) {
        value = format!("{value}/{}", resolved(key_prefix)?.value);
    }
    Ok(Some(BucketSetting { key, value }))
}

/// Adds the plugin's settings for this provider. Credentials come from one family of keys only.
pub(super) fn add_fallbacks(
    source: &mut BucketKeySource<'_>,
    provider: BucketProvider,
) -> Result<(), StartupProblem> {
    let prefix = prefix(source.properties);
    let full_key = |name: &str| format!("{prefix}storage.{name}");
    let needs_credentials = !CREDENTIAL_KEYS
        .iter()
        .any(|(owner, _, own_key)| *owner == provider && source.peek(own_key).is_some());
    let credential_keys = CREDENTIAL_KEYS.iter().filter(|_| needs_credentials);
    for (owner, name, own_key) in LOCATION_KEYS.iter().chain(credential_keys) {
        if *owner == provider
            && source.peek(own_key).is_none()
            && let Some(setting) = source.peek(&full_key(name))
        {
            source.add_fallback(own_key, resolved(setting)?);
        }
    }
    if provider == S3
        && needs_credentials
        && let Some(file) = source.peek(&full_key("aws.credentials.file"))
    {
        let remedy =
            format!("set {S3_KEY_ID} and {S3_SECRET}, or remove it to use the machine's identity");
        return Err(file.problem("a credentials file is not supported", &remedy));
    }
    if provider == Azure
        && let Some(setting) = source.peek(&full_key("azure.connection.string"))
    {
        add_connection_string(source, &resolved(setting)?, needs_credentials);
    }
    Ok(())
}

fn add_connection_string(
    source: &mut BucketKeySource<'_>,
    setting: &BucketSetting,
    needs_credentials: bool,
) {
    let field = |wanted: &str| {
        let mut fields = setting
            .value
            .split(';')
            .filter_map(|field| field.split_once('='));
        let (_, value) = fields.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted))?;
        Some(value.trim().to_owned())
    };
    let endpoint = field("BlobEndpoint").or_else(|| {
        let scheme = field("DefaultEndpointsProtocol").unwrap_or_else(|| "https".to_owned());
        let (account, suffix) = (field("AccountName")?, field("EndpointSuffix")?);
        Some(format!("{scheme}://{account}.blob.{suffix}"))
    });
    // A connection string with a shared access signature names the account only in its endpoint.
    let account = field("AccountName").or_else(|| {
        let (_, host) = endpoint.as_ref()?.split_once("://")?;
        Some(host.split_once(".blob.")?.0.to_owned())
    });
    let credential = |name| field(name).filter(|_| needs_credentials);
    for (own_key, value) in [
        (ENDPOINT, endpoint),
        (AZURE_ACCOUNT, account),
        (AZURE_KEY, credential("AccountKey")),
        (AZURE_SAS, credential("SharedAccessSignature")),
    ] {
        if let Some(value) = value {
            let key = setting.key.clone();
            source.add_fallback(own_key, BucketSetting { key, value });
        }
    }
}

/// Config providers leave a placeholder in a plugin's key if they cannot resolve it.
fn resolved(setting: BucketSetting) -> Result<BucketSetting, StartupProblem> {
    if setting.value.contains("${") {
        return Err(setting.hidden_problem(
            "a placeholder in the value cannot be resolved",
            "correct the placeholder, or the provider in config.providers",
        ));
    }
    Ok(setting)
}
