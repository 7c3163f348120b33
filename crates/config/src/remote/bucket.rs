//! The location of a bucket, and the credentials for it.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use super::source::{BucketKeySource, BucketSetting};
use super::url::{BucketProvider, BucketUrl, may_have_credentials};
use super::{URL, plugin};
use crate::problem::StartupProblem;
use crate::properties::Properties;
use crate::reader::BrokerConfigReader;

pub(super) const ENDPOINT: &str = "raudal.remote.endpoint";
pub(super) const REGION: &str = "raudal.remote.region";
pub(super) const S3_PATH_STYLE: &str = "raudal.remote.s3.path.style.enable";
pub(super) const S3_KEY_ID: &str = "raudal.remote.s3.access.key.id";
pub(super) const S3_SECRET: &str = "raudal.remote.s3.secret.access.key";
pub(super) const S3_TOKEN: &str = "raudal.remote.s3.session.token";
pub(super) const GCS_KEY_FILE: &str = "raudal.remote.gcs.credentials.path";
pub(super) const GCS_KEY_JSON: &str = "raudal.remote.gcs.credentials.json";
pub(super) const AZURE_ACCOUNT: &str = "raudal.remote.azure.account.name";
pub(super) const AZURE_KEY: &str = "raudal.remote.azure.account.key";
pub(super) const AZURE_SAS: &str = "raudal.remote.azure.sas.token";
const REQUEST_TIMEOUT: &str = "raudal.remote.request.timeout.ms";

/// The keys that apply only to some providers.
pub(super) const PROVIDER_KEYS: &[&str] = &[
    ENDPOINT,
    REGION,
    S3_PATH_STYLE,
    S3_KEY_ID,
    S3_SECRET,
    S3_TOKEN,
    GCS_KEY_FILE,
    GCS_KEY_JSON,
    AZURE_ACCOUNT,
    AZURE_KEY,
    AZURE_SAS,
];

/// Everything that a client of the bucket needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketConfig {
    /// `raudal.remote.url`.
    pub url: BucketUrl,
    /// `raudal.remote.endpoint`: an HTTP or HTTPS URL without a trailing slash.
    pub endpoint: Option<String>,
    /// `raudal.remote.region`, for S3.
    pub region: Option<String>,
    /// Whether S3 requests name the bucket in the path, and not in the host name.
    pub is_path_style: bool,
    /// The storage account, for Azure.
    pub azure_account: Option<String>,
    /// The credentials, which match the provider.
    pub credentials: BucketCredentials,
    /// `raudal.remote.request.timeout.ms`.
    pub request_timeout: Duration,
}

/// How a node authenticates to the bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BucketCredentials {
    /// The identity of the machine or pod.
    Machine,
    /// An S3 access key.
    S3AccessKey {
        /// The access key ID.
        id: BucketSecret,
        /// The secret access key.
        secret: BucketSecret,
        /// The session token of a temporary key.
        session_token: Option<BucketSecret>,
    },
    /// The key file of a Google service account.
    GcsKeyFile(PathBuf),
    /// The contents of such a file.
    GcsKeyJson(BucketSecret),
    /// The shared key of an Azure storage account.
    AzureAccountKey(BucketSecret),
    /// An Azure shared access signature.
    AzureSasToken(BucketSecret),
}

/// A credential, which `Debug` does not show.
#[derive(Clone, PartialEq, Eq)]
pub struct BucketSecret(String);

impl BucketSecret {
    /// Wraps a credential.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self(text.to_owned())
    }

    /// The credential itself.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for BucketSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl BucketConfig {
    /// A bucket with the default settings.
    #[must_use]
    pub fn new(url: BucketUrl) -> Self {
        Self {
            url,
            endpoint: None,
            region: None,
            is_path_style: false,
            azure_account: None,
            credentials: BucketCredentials::Machine,
            request_timeout: BrokerConfigReader::new(&Properties::new()).read(REQUEST_TIMEOUT),
        }
    }

    /// The bucket that the properties name, whether or not tiered storage is enabled.
    ///
    /// # Errors
    /// A value is invalid, or the credentials are incomplete or ambiguous.
    pub fn read(properties: &Properties) -> Result<Option<Self>, StartupProblem> {
        Self::from_source(&mut BucketKeySource::new(properties))
    }

    pub(super) fn from_source(
        source: &mut BucketKeySource<'_>,
    ) -> Result<Option<Self>, StartupProblem> {
        let setting = match source.take(URL) {
            Some(own) => Some(own),
            None => plugin::url(source)?,
        };
        let Some(setting) = setting else {
            return Ok(None);
        };
        let url = setting.value.parse::<BucketUrl>();
        let url = url.map_err(|error| setting.problem(&error.reason, &error.remedy))?;
        let provider = url.provider;
        plugin::add_fallbacks(source, provider)?;
        let mut config = Self::new(url);
        config.request_timeout = BrokerConfigReader::new(source.properties).read(REQUEST_TIMEOUT);
        if provider != BucketProvider::File {
            config.endpoint = source
                .take(ENDPOINT)
                .as_ref()
                .map(parse_endpoint)
                .transpose()?;
        }
        match provider {
            BucketProvider::Gcs => config.read_gcs(source)?,
            BucketProvider::S3 => config.read_s3(source)?,
            BucketProvider::Azure => config.read_azure(source)?,
            BucketProvider::File => {}
        }
        Ok(Some(config))
    }

    fn read_gcs(&mut self, source: &mut BucketKeySource<'_>) -> Result<(), StartupProblem> {
        self.credentials = match (source.take(GCS_KEY_FILE), source.take(GCS_KEY_JSON)) {
            (Some(file), Some(json)) => return Err(ambiguous(&file, &json)),
            (Some(file), None) if file.value.contains("private_key\"") => {
                return Err(file
                    .hidden_problem("this is a key, not a path", &format!("use {GCS_KEY_JSON}")));
            }
            (Some(file), None) => BucketCredentials::GcsKeyFile(file.value.into()),
            (None, Some(json)) => BucketCredentials::GcsKeyJson(BucketSecret(json.value)),
            (None, None) => BucketCredentials::Machine,
        };
        Ok(())
    }

    fn read_s3(&mut self, source: &mut BucketKeySource<'_>) -> Result<(), StartupProblem> {
        self.region = source.take(REGION).map(host_label).transpose()?;
        // Amazon's wildcard certificate does not cover a bucket name with dots.
        self.is_path_style = source.take(S3_PATH_STYLE).map_or_else(
            || self.endpoint.is_some() || self.url.bucket.contains('.'),
            |setting| setting.value.eq_ignore_ascii_case("true"),
        );
        let parts = [S3_KEY_ID, S3_SECRET, S3_TOKEN].map(|key| source.take(key));
        self.credentials = match parts {
            [None, None, None] => BucketCredentials::Machine,
            [Some(id), Some(secret), token] => BucketCredentials::S3AccessKey {
                id: header_secret(id)?,
                secret: BucketSecret(secret.value),
                session_token: token.map(header_secret).transpose()?,
            },
            [Some(part), ..] | [_, Some(part), _] | [.., Some(part)] => {
                let remedy = format!(
                    "set both {S3_KEY_ID} and {S3_SECRET}, or neither to use the machine's identity"
                );
                return Err(part.hidden_problem("the access key is incomplete", &remedy));
            }
        };
        Ok(())
    }

    fn read_azure(&mut self, source: &mut BucketKeySource<'_>) -> Result<(), StartupProblem> {
        let Some(account) = source.take(AZURE_ACCOUNT) else {
            let reason = "an az:// URL names only the container";
            return Err(StartupProblem::new(
                AZURE_ACCOUNT,
                None,
                reason,
                "set it to the storage account",
            ));
        };
        self.azure_account = Some(host_label(account)?);
        self.credentials = match (source.take(AZURE_KEY), source.take(AZURE_SAS)) {
            (Some(key), Some(token)) => return Err(ambiguous(&key, &token)),
            (Some(key), None) => BucketCredentials::AzureAccountKey(BucketSecret(key.value)),
            (None, Some(token)) => BucketCredentials::AzureSasToken(BucketSecret(token.value)),
            (None, None) => BucketCredentials::Machine,
        };
        Ok(())
    }
}

fn parse_endpoint(setting: &BucketSetting) -> Result<String, StartupProblem> {
    let remedy = "write https://HOST:PORT or http://HOST:PORT";
    if may_have_credentials(&setting.value) {
        return Err(setting.problem("the endpoint contains credentials or a query", remedy));
    }
    let uri = setting.value.parse::<http::Uri>().ok().filter(|uri| {
        let has_host = uri.authority().is_some_and(|authority| {
            !authority.host().is_empty()
                && (authority.port().is_some() || authority.as_str() == authority.host())
        });
        has_host && matches!(uri.scheme_str(), Some("http" | "https"))
    });
    let uri =
        uri.ok_or_else(|| setting.problem("this is not a valid HTTP or HTTPS URL", remedy))?;
    Ok(uri.to_string().trim_end_matches('/').to_owned())
}

/// A value that becomes a part of a host name.
fn host_label(setting: BucketSetting) -> Result<String, StartupProblem> {
    if setting
        .value
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
    {
        return Ok(setting.value);
    }
    Err(setting.problem(
        "this is not a valid name",
        "use only letters, digits and hyphens",
    ))
}

/// A credential that is sent in an HTTP header.
fn header_secret(setting: BucketSetting) -> Result<BucketSecret, StartupProblem> {
    if setting.value.chars().all(|c| c.is_ascii_graphic()) {
        return Ok(BucketSecret(setting.value));
    }
    Err(setting.hidden_problem(
        "the value contains whitespace or a character that is not ASCII",
        "copy it again",
    ))
}

fn ambiguous(first: &BucketSetting, second: &BucketSetting) -> StartupProblem {
    first.hidden_problem(
        &format!("{} is also set", second.key),
        "remove one of the two",
    )
}
