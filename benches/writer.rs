//! The load of `benches/follow.sh`: 1,000 writes a second of 1 KiB each, over 1,000 keys, as a cluster rewrites its objects.
//!
//! ```text
//! writer URL PKI COUNT        PKI is a lab's directory of certificates
//! ```

use etcd_client::{Certificate, Client, ConnectOptions, Identity, TlsOptions};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use std::error::Error;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [url, pki, count] = &arguments[..] else {
        return Err("usage: writer URL PKI COUNT".into());
    };
    let read = |name: &str| std::fs::read(format!("{pki}/{name}.pem"));
    let tls = TlsOptions::new()
        .identity(Identity::from_pem(read("admin-node1")?, read("admin-node1-key")?))
        .ca_certificate(Certificate::from_pem(read("ca")?));
    let options = ConnectOptions::new().with_tls(tls).with_timeout(Duration::from_secs(60));
    let (client, start) = (Client::connect([url], Some(options)).await?, Instant::now());
    let write = async |number: u64| {
        sleep_until(start + Duration::from_millis(number)).await;
        let mut value = vec![0; 1024];
        fastrand::fill(&mut value);
        client.kv_client().put(format!("/registry/{}", number % 1000), value, None).await.map(drop)
    };
    Ok(stream::iter(0..count.parse()?).map(write).buffer_unordered(200).try_collect().await?)
}
