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
    /// Returns the value of the first key of the member at `url` that ends with `suffix`. Needs no quorum.
    ///
    /// # Errors
    /// The reason why the keys cannot be listed.
    pub async fn value_by_suffix(
        &self,
        url: &str,
        suffix: &str,
    ) -> Result<Option<Vec<u8>>, String> {
        let search = async {
            let client = self.connect(url).await.map_err(|error| error.to_string())?;
            let range = async |first: Vec<u8>, keys_only: bool| {
                let page =
                    RangeRequest::page(first, "0".to_owned(), if keys_only { PAGE } else { 1 });
                let page = RangeRequest { serializable: true, keys_only, ..page };
                client.range(page).await.map_err(|error| error.message().to_owned())
            };
            let mut first = b"/".to_vec();
            loop {
                let page = range(first, true).await?;
                if let Some(found) = page.kvs.iter().find(|it| it.key.ends_with(suffix.as_bytes()))
                {
                    let found = range(found.key.clone(), false).await?.kvs.pop();
                    return Ok(found.map(|it| it.value));
                }
                match page.kvs.last().filter(|_| page.more) {
                    Some(last) => first = [&last.key[..], &[0]].concat(),
                    None => return Ok(None),
                }
            }
        };
        timeout(DEADLINE, search).await.map_err(|_| "etcd does not answer".to_owned())?
    }
}
