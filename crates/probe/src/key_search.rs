//! Searches a member's keys for one of Kubernetes, whose prefix is an option of the API server.

use super::access::EtcdAccess;
use rrecover_etcd_api::RangeRequest;
use std::time::Duration;
use tokio::time::timeout;

/// The number of keys in one response of etcd, which is limited to 4 MiB.
const PAGE: i64 = 5000;
/// The time limit for the search. A cluster has up to a few million keys.
const DEADLINE: Duration = Duration::from_secs(120);

impl EtcdAccess {
    /// Whether the member at `url` has a key that ends with `suffix`. Needs no quorum.
    ///
    /// # Errors
    /// The reason why the keys cannot be listed.
    pub async fn has_key_ending_with(&self, url: &str, suffix: &str) -> Result<bool, String> {
        let search = async {
            let client = self.connect(url).await.map_err(|error| error.to_string())?;
            let mut first = b"/".to_vec();
            loop {
                let page = RangeRequest::page(first, "0".to_owned(), PAGE);
                let page = RangeRequest { serializable: true, keys_only: true, ..page };
                let page = client.range(page).await.map_err(|error| error.message().to_owned())?;
                let is_found = page.kvs.iter().any(|it| it.key.ends_with(suffix.as_bytes()));
                match page.kvs.last().filter(|_| page.more && !is_found) {
                    Some(last) => first = [&last.key[..], &[0]].concat(),
                    None => return Ok(is_found),
                }
            }
        };
        timeout(DEADLINE, search).await.map_err(|_| "etcd does not answer".to_owned())?
    }
}
