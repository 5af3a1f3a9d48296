//! Connects to S3, Google Cloud Storage or Azure, with credentials from the environment and retries during outages.

use super::{BackupError, aws};
use object_store::aws::AmazonS3Builder;
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::path::Path;
use object_store::{
    BackoffConfig, ClientOptions, ObjectStore, ObjectStoreScheme, Result, RetryConfig,
};
use reqwest::Url;
use std::ffi::OsString;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

/// For a request with a piece of a part; whoever has less than a megabit a second has no backup.
const REQUEST: Duration = Duration::from_secs(120);
/// How long a storage may be away in the middle of a part. A request is signed once, and signatures and
/// the credentials for them hold little longer.
const OUTAGE: Duration = Duration::from_secs(600);
/// The pause between two tries grows up to this.
const PAUSE: Duration = Duration::from_secs(15);

/// What a storage is reached with.
#[derive(Debug, Clone)]
pub struct Access {
    /// Names and values as in the environment: `AWS_…`, `GOOGLE_…` or `AZURE_…`; others do not count.
    pub settings: Vec<(String, String)>,
    /// How long the storage may be away in the middle of a part.
    pub outage: Duration,
}

impl Default for Access {
    fn default() -> Self {
        Self { settings: texts(std::env::vars_os()), outage: OUTAGE }
    }
}

/// What a storage's error means, and what to do about it.
pub(super) fn cause(error: &str) -> Option<&'static str> {
    let causes = [
        (
            "UnknownIssuer",
            "the server's certificate is from an unknown CA; for S3, name that CA's file in `AWS_CA_BUNDLE`",
        ),
        ("not valid for name", "the server's TLS certificate is for another host name"),
        ("NoSuchBucket", "the bucket does not exist"),
        ("InvalidAccessKeyId", "the access key is unknown"),
        ("SignatureDoesNotMatch", "the secret key is wrong"),
        ("ExpiredToken", "the credentials have expired"),
        ("RequestTimeTooSkewed", "the clock of this machine is wrong"),
        ("AccessDenied", "the credentials lack the required permission"),
        (
            "expected `service_account` or `authorized_user`",
            "Google credentials of this type are not supported; use a service account's key, or set `GOOGLE_BEARER_TOKEN` to the output of `gcloud auth print-access-token`",
        ),
        (
            "latest/api/token",
            "there are no credentials; set `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or `AWS_PROFILE`",
        ),
    ];
    causes.into_iter().find(|(sign, _)| error.contains(sign)).map(|(_, cause)| cause)
}

/// Other variables of the environment may be no text.
fn texts(variables: impl Iterator<Item = (OsString, OsString)>) -> Vec<(String, String)> {
    let text = |(name, value): (OsString, OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    variables.filter_map(text).collect()
}

impl Access {
    /// The storage that `url` names, and the path in it. It is asked again until `retry` says no more.
    pub(super) fn open(
        &self,
        url: &str,
        retry: RetryConfig,
    ) -> Result<(Arc<dyn ObjectStore>, Path), BackupError> {
        let unusable = |reason: String| BackupError::Store { place: url.to_owned(), reason };
        let parsed = Url::parse(url).map_err(|error| unusable(error.to_string()))?;
        let (scheme, path) =
            ObjectStoreScheme::parse(&parsed).map_err(|error| unusable(error.to_string()))?;
        // What is installed already is as good.
        #[expect(
            deprecated,
            reason = "`ring` has no post-quantum algorithms, but builds without cmake"
        )]
        let _ = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
        let client = ClientOptions::new().with_timeout(REQUEST);
        let storage: Result<Arc<dyn ObjectStore>> = match scheme {
            ObjectStoreScheme::AmazonS3 => {
                let access = aws::with_profile(self);
                let cas = aws::certificates(&access).map_err(unusable)?;
                let client = cas.into_iter().fold(client, ClientOptions::with_root_certificate);
                let new = AmazonS3Builder::new().with_client_options(client).with_retry(retry);
                let set = access.set(new, "AWS_", |new, key, value| new.with_config(key, value));
                set.with_url(url).build().map(|storage| Arc::new(storage) as _)
            }
            ObjectStoreScheme::GoogleCloudStorage => {
                let new =
                    GoogleCloudStorageBuilder::new().with_client_options(client).with_retry(retry);
                // A bulk deletion is a request of the JSON API, which compatible servers and proxies may lack.
                let new = new.with_disable_bulk_delete(true);
                let set = self.set(new, "GOOGLE_", |new, key, value| new.with_config(key, value));
                set.with_url(url).build().map(|storage| Arc::new(storage) as _)
            }
            ObjectStoreScheme::MicrosoftAzure => {
                let new =
                    MicrosoftAzureBuilder::new().with_client_options(client).with_retry(retry);
                let set = self.set(new, "AZURE_", |new, key, value| new.with_config(key, value));
                set.with_url(url).build().map(|storage| Arc::new(storage) as _)
            }
            _ => {
                return Err(unusable(
                    "the URL must start with `s3://`, `gs://` or `az://`".to_owned(),
                ));
            }
        };
        let explained = |error: String| match cause(&error) {
            Some(cause) => unusable(format!("{cause}: {error}")),
            None => unusable(error),
        };
        Ok((storage.map_err(|error| explained(error.to_string()))?, path))
    }

    /// Gives a builder what the environment has for it. Each storage's names begin in their own way, and
    /// not every such name is one of the storage's.
    fn set<B, K: FromStr>(&self, new: B, prefix: &str, with: impl Fn(B, K, &str) -> B) -> B {
        let known = self.settings.iter().filter(|(name, _)| name.starts_with(prefix));
        known.fold(new, |new, (name, value)| match name.to_ascii_lowercase().parse() {
            Ok(key) => with(new, key, value),
            Err(_) => new,
        })
    }

    /// Tries as long as an outage may take. The library's own pauses hardly grow: ten tries are over in
    /// seconds.
    pub(super) fn patient(&self) -> RetryConfig {
        let backoff = BackoffConfig {
            init_backoff: Duration::from_millis(100),
            max_backoff: PAUSE,
            base: 4.,
        };
        RetryConfig { backoff, max_retries: 1000, retry_timeout: self.outage }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Opening a store sends no request.
    #[test]
    fn federated_google_credentials_are_refused_with_an_alternative() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, r#"{"type": "external_account"}"#).unwrap();
        let settings =
            vec![("GOOGLE_APPLICATION_CREDENTIALS".into(), file.path().display().to_string())];
        let mut access = Access { settings, outage: OUTAGE };
        let error = access.open("gs://bucket", access.patient()).unwrap_err().to_string();
        assert!(error.contains("set `GOOGLE_BEARER_TOKEN`"), "{error}");
        access.settings.push(("GOOGLE_BEARER_TOKEN".into(), "token".into()));
        access.open("gs://bucket", access.patient()).unwrap();
    }
}
