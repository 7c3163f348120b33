//! The URL of a bucket.

use std::fmt;
use std::str::FromStr;

/// The kind of object storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BucketProvider {
    /// Google Cloud Storage: `gs://`.
    Gcs,
    /// Amazon S3, or a compatible store: `s3://`.
    S3,
    /// Azure Blob Storage: `az://`.
    Azure,
    /// A directory: `file://`.
    File,
}

impl BucketProvider {
    /// The scheme of its URLs.
    #[must_use]
    pub const fn scheme(self) -> &'static str {
        match self {
            Self::Gcs => "gs",
            Self::S3 => "s3",
            Self::Azure => "az",
            Self::File => "file",
        }
    }
}

/// A bucket, and a prefix in it. It never contains credentials, so it can be shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketUrl {
    /// The kind of object storage.
    pub provider: BucketProvider,
    /// The bucket or container, or the absolute path of the directory.
    pub bucket: String,
    /// The prefix of all objects, without a slash at either end. It is empty for a directory.
    pub prefix: String,
}

/// Why a text is not the URL of a bucket. It never repeats credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}; {remedy}")]
pub struct BucketUrlError {
    pub(super) reason: String,
    pub(super) remedy: String,
}

const FORMS: &str =
    "write gs://BUCKET/PREFIX, s3://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///DIRECTORY";
const AZURE_FORM: &str = "write az://CONTAINER/PREFIX, and set raudal.remote.azure.account.name";

impl FromStr for BucketUrl {
    type Err = BucketUrlError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let Some((scheme, rest)) = text.split_once("://") else {
            if text.starts_with('/') && !may_have_credentials(text) {
                return refuse(
                    "a directory needs the scheme file://",
                    format!("write file://{text}"),
                );
            }
            return refuse("the URL does not begin with a scheme and ://", FORMS);
        };
        match scheme.to_ascii_lowercase().as_str() {
            "file" => Self::of_directory(rest),
            "abfs" | "abfss" | "wasb" | "wasbs" => {
                refuse("Hadoop's URLs for Azure are not supported", AZURE_FORM)
            }
            _ if may_have_credentials(rest) => refuse(
                "the URL contains credentials or a query, which would be shown in logs",
                "remove them, and use the keys raudal.remote.s3.*, raudal.remote.gcs.* or raudal.remote.azure.*",
            ),
            "gs" | "gcs" => Self::of_bucket(BucketProvider::Gcs, rest),
            "s3" | "s3a" => Self::of_bucket(BucketProvider::S3, rest),
            "az" | "azure" => Self::of_bucket(BucketProvider::Azure, rest),
            "http" | "https" => refuse(
                "this is a web address, not the URL of a bucket",
                remedy_for_web_address(rest),
            ),
            _ => refuse("the scheme is not supported", FORMS),
        }
    }
}

impl BucketUrl {
    fn of_directory(path: &str) -> Result<Self, BucketUrlError> {
        let path = path.strip_prefix("localhost").unwrap_or(path);
        if !path.starts_with('/') || path.trim_matches('/').is_empty() {
            return refuse(
                "file:// needs the absolute path of a directory",
                "write three slashes, as in file:///mnt/archive",
            );
        }
        if path.contains('%') {
            return refuse(
                "percent-encoding is not decoded",
                "write the path as it is, with any spaces",
            );
        }
        Ok(Self {
            provider: BucketProvider::File,
            bucket: format!("/{}", normalize(path)?),
            prefix: String::new(),
        })
    }

    fn of_bucket(provider: BucketProvider, rest: &str) -> Result<Self, BucketUrlError> {
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        if bucket.trim_matches('.').is_empty() {
            return refuse("the URL names no bucket", FORMS);
        }
        if bucket.contains(':') {
            return refuse(
                "the URL has a host and port in place of the bucket",
                "name only the bucket here, and the server in raudal.remote.endpoint",
            );
        }
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_./=".contains(c);
        if let Some(c) = rest.chars().find(|c| !is_allowed(*c)) {
            return refuse(
                format!("the bucket or the prefix contains the character {c:?}"),
                "use only ASCII letters, digits and - _ . / =",
            );
        }
        Ok(Self {
            provider,
            bucket: bucket.to_owned(),
            prefix: normalize(prefix)?,
        })
    }
}

impl fmt::Display for BucketUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.provider.scheme(), self.bucket)?;
        if !self.prefix.is_empty() {
            write!(f, "/{}", self.prefix)?;
        }
        Ok(())
    }
}

/// Whether the text has user information or a query, or looks like a connection string.
pub(super) fn may_have_credentials(text: &str) -> bool {
    text.contains(['@', '?', ';'])
}

/// The path without leading, trailing and repeated slashes.
fn normalize(path: &str) -> Result<String, BucketUrlError> {
    let parts = path.split('/').filter(|part| !matches!(*part, "" | "."));
    let parts: Vec<&str> = parts.collect();
    if parts.contains(&"..") {
        return refuse("the path contains ..", "write the full path");
    }
    Ok(parts.join("/"))
}

fn remedy_for_web_address(address: &str) -> String {
    let (host, path) = address.split_once('/').unwrap_or((address, ""));
    let path = path.strip_prefix("storage/browser/").unwrap_or(path);
    if (host == "storage.googleapis.com" || host.ends_with(".cloud.google.com")) && !path.is_empty()
    {
        format!("write gs://{path}")
    } else if host.ends_with(".amazonaws.com") {
        "write s3://BUCKET/PREFIX, and set raudal.remote.region".to_owned()
    } else if host.ends_with(".core.windows.net") {
        AZURE_FORM.to_owned()
    } else {
        format!("{FORMS}, and name a server of your own in raudal.remote.endpoint")
    }
}

fn refuse<T>(reason: impl Into<String>, remedy: impl Into<String>) -> Result<T, BucketUrlError> {
    Err(BucketUrlError {
        reason: reason.into(),
        remedy: remedy.into(),
    })
}
