//! Finds out which URLs accept a TCP connection from the hosts. That needs no certificate, which an empty host lacks.

use super::relay;
use futures_util::future::join_all;
use rrecover_ssh::Pool;
use std::time::Duration;
use tonic::transport::Uri;

/// The timeout for an address at which no machine answers.
const DEADLINE: Duration = Duration::from_secs(2);

/// Returns those of `urls` that accept a connection from any of `hosts`. Nothing is sent to them.
pub async fn listening(pool: &Pool, hosts: &[&String], urls: Vec<String>) -> Vec<String> {
    let connect = async |host: &str, url: &str| {
        let (uri, connection) = (url.parse::<Uri>().ok()?, pool.connect(host).await.ok()?);
        let opening =
            relay::open(&connection, uri.host()?.trim_matches(['[', ']']), uri.port_u16()?);
        tokio::time::timeout(DEADLINE, opening).await.ok()?.ok().map(drop)
    };
    let answers = urls.into_iter().map(async |url| {
        let attempts = join_all(hosts.iter().map(|host| connect(host, &url))).await;
        attempts.iter().any(Option::is_some).then_some(url)
    });
    join_all(answers).await.into_iter().flatten().collect()
}
