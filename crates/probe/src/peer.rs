//! Reads the member list from a member's peer port.
//!
//! A member that started without quorum serves no clients, but still serves its stored member list to peers. The list
//! in its configuration may be outdated: a static pod manifest names only the members that existed at join time.

use super::error::AccessError;
use super::peer_port;
use crate::etcd_json;
use crate::member::credentials::Credentials;
use rrecover_ssh::Connection;
use rrecover_state::status::PeerList;
use std::time::Duration;

/// Asks the member behind a peer URL for the member list.
pub(super) async fn list(
    connection: &dyn Connection,
    url: &str,
    credentials: &Credentials,
    deadline: Duration,
) -> Result<PeerList, AccessError> {
    let late = |_| AccessError::Deadline { url: url.to_owned(), deadline };
    let answer = peer_port::get(connection, url, "/members", Some(credentials));
    let answer = tokio::time::timeout(deadline, answer).await.map_err(late)?;
    let answer = answer.map_err(|error| error.of(url))?;
    read(&answer).ok_or_else(|| AccessError::Refused {
        url: url.to_owned(),
        reason: answer.lines().next().unwrap_or("no answer").to_owned(),
    })
}

/// Parses a complete HTTP response; `None` if it is not a member list.
fn read(answer: &str) -> Option<PeerList> {
    let (head, body) = answer.split_once("\r\n\r\n")?;
    let cluster_id = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("X-Etcd-Cluster-ID").then(|| value.trim().to_owned())
    })?;
    let members = etcd_json::peer_members(body).ok()?;
    Some(PeerList { cluster_id: etcd_json::parse_member_id(&cluster_id)?, members })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_tells_its_peers_who_is_a_member() {
        let answer = "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\
                      X-Etcd-Cluster-Id: 9af6173adbde3947\r\n\r\n\
                      [{\"id\":15982874738493873317,\"peerURLs\":[\"https://10.0.0.1:2380\"],\
                      \"name\":\"node1\",\"clientURLs\":[\"https://10.0.0.1:2379\"]},\
                      {\"id\":2,\"peerURLs\":[\"https://10.0.0.2:2380\"],\"isLearner\":true}]\n";
        let list = read(answer).unwrap();
        assert_eq!(list.cluster_id, 0x9af6_173a_dbde_3947);
        assert_eq!(list.members[0].id, 15_982_874_738_493_873_317);
        assert!(!list.members[1].started() && list.members[1].learner);
        for no in ["HTTP/1.0 404 Not Found\r\n\r\nno", "", "HTTP/1.0 200 OK\r\n\r\n[]"] {
            assert_eq!(read(no), None, "{no}");
        }
    }
}
