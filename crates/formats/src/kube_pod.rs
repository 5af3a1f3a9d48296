//! Decodes a Pod from the protobuf encoding in etcd to the JSON that the API would return.
//!
//! The tables have the fields that static pods use. A pod with any other field is reported as partial.

use self::Type::{Bool, Ignored, Inline, Int, List, Map, Object, Port, Quantity, Text};
use super::kube_object::unwrapped;
use prost::encoding::{WireType, decode_key, decode_varint};
use serde_json::Value;

/// The fields of a message: number, name and type. Number 0 stands for all other fields.
type Fields = &'static [(u32, &'static str, Type)];

#[derive(Clone, Copy)]
enum Type {
    Text,
    Int,
    Bool,
    Quantity,
    /// A number or a name.
    Port,
    Object(Fields),
    /// A message whose fields JSON has in the enclosing object.
    Inline(Fields),
    List(&'static Type),
    Map(&'static Type),
    Ignored,
}

#[rustfmt::skip]
const POD: Fields = &[
    (1, "metadata", Object(&[(1, "name", Text), (3, "namespace", Text), (11, "labels", Map(&Text)), (12, "annotations", Map(&Text)), OTHERS])),
    (2, "spec", Object(SPEC)),
    (3, "status", Object(&[(2, "conditions", List(&Object(&[(1, "type", Text), (2, "status", Text), OTHERS]))), OTHERS])),
];
const OTHERS: (u32, &str, Type) = (0, "", Ignored);
#[rustfmt::skip]
const SPEC: Fields = &[
    (1, "volumes", List(&Object(&[(1, "name", Text), (2, "", Inline(&[
        (1, "hostPath", Object(&[(1, "path", Text), (2, "type", Text)])),
        (2, "emptyDir", Object(&[(1, "medium", Text), (2, "sizeLimit", Quantity)])),
    ]))]))),
    (2, "containers", List(&Object(CONTAINER))), (20, "initContainers", List(&Object(CONTAINER))),
    (3, "restartPolicy", Text), (4, "terminationGracePeriodSeconds", Int), (6, "dnsPolicy", Text), (10, "nodeName", Text),
    (11, "hostNetwork", Bool), (12, "hostPID", Bool), (13, "hostIPC", Bool),
    (14, "securityContext", Object(&[
        (1, "seLinuxOptions", SELINUX), (2, "runAsUser", Int), (3, "runAsNonRoot", Bool), (4, "supplementalGroups", List(&Int)),
        (5, "fsGroup", Int), (6, "runAsGroup", Int), (10, "seccompProfile", SECCOMP),
    ])),
    (19, "schedulerName", Text), (21, "automountServiceAccountToken", Bool),
    (22, "tolerations", List(&Object(&[(1, "key", Text), (2, "operator", Text), (3, "value", Text), (4, "effect", Text), (5, "tolerationSeconds", Int)]))),
    (23, "hostAliases", List(&Object(&[(1, "ip", Text), (2, "hostnames", List(&Text))]))),
    (24, "priorityClassName", Text), (25, "priority", Int), (30, "enableServiceLinks", Bool), (31, "preemptionPolicy", Text),
];
#[rustfmt::skip]
const CONTAINER: Fields = &[
    (1, "name", Text), (2, "image", Text), (3, "command", List(&Text)), (4, "args", List(&Text)), (5, "workingDir", Text),
    (6, "ports", List(&Object(&[(1, "name", Text), (2, "hostPort", Int), (3, "containerPort", Int), (4, "protocol", Text), (5, "hostIP", Text)]))),
    (7, "env", List(&Object(&[
        (1, "name", Text), (2, "value", Text),
        (3, "valueFrom", Object(&[(1, "fieldRef", Object(&[(1, "apiVersion", Text), (2, "fieldPath", Text)]))])),
    ]))),
    (8, "resources", Object(&[(1, "limits", Map(&Quantity)), (2, "requests", Map(&Quantity))])),
    (9, "volumeMounts", List(&Object(&[(1, "name", Text), (2, "readOnly", Bool), (3, "mountPath", Text), (4, "subPath", Text), (5, "mountPropagation", Text)]))),
    (10, "livenessProbe", PROBE), (11, "readinessProbe", PROBE), (22, "startupProbe", PROBE),
    (13, "terminationMessagePath", Text), (20, "terminationMessagePolicy", Text), (14, "imagePullPolicy", Text), (24, "restartPolicy", Text),
    (15, "securityContext", Object(&[
        (1, "capabilities", Object(&[(1, "add", List(&Text)), (2, "drop", List(&Text))])), (2, "privileged", Bool),
        (3, "seLinuxOptions", SELINUX), (4, "runAsUser", Int), (5, "runAsNonRoot", Bool), (6, "readOnlyRootFilesystem", Bool),
        (7, "allowPrivilegeEscalation", Bool), (8, "runAsGroup", Int), (11, "seccompProfile", SECCOMP),
    ])),
];
#[rustfmt::skip]
const PROBE: Type = Object(&[
    (1, "", Inline(&[
        (1, "exec", Object(&[(1, "command", List(&Text))])),
        (2, "httpGet", Object(&[(1, "path", Text), (2, "port", Port), (3, "host", Text), (4, "scheme", Text)])),
        (3, "tcpSocket", Object(&[(1, "port", Port), (2, "host", Text)])),
    ])),
    (2, "initialDelaySeconds", Int), (3, "timeoutSeconds", Int), (4, "periodSeconds", Int), (5, "successThreshold", Int), (6, "failureThreshold", Int),
]);
const SELINUX: Type =
    Object(&[(1, "user", Text), (2, "role", Text), (3, "type", Text), (4, "level", Text)]);
const SECCOMP: Type = Object(&[(1, "type", Text), (2, "localhostProfile", Text)]);

/// Returns a stored Pod, and whether it has fields that were left out; `None` if it is encrypted or damaged.
pub fn pod(stored: &[u8]) -> Option<(Value, bool)> {
    if stored.starts_with(b"{") {
        return Some((serde_json::from_slice(stored).ok()?, false));
    }
    let mut is_partial = false;
    Some((message(&unwrapped(stored)?, POD, &mut is_partial)?, is_partial))
}

fn message(mut bytes: &[u8], fields: &[(u32, &str, Type)], is_partial: &mut bool) -> Option<Value> {
    let mut object = serde_json::Map::new();
    while !bytes.is_empty() {
        let ((tag, wire), number) = (decode_key(&mut bytes).ok()?, decode_varint(&mut bytes).ok()?);
        let content = match wire {
            WireType::Varint => &[][..],
            WireType::LengthDelimited => bytes.split_off(..usize::try_from(number).ok()?)?,
            _ => return None,
        };
        let Some((_, name, kind)) = fields.iter().find(|(own, ..)| [tag, 0].contains(own)) else {
            // Kubernetes also encodes fields that are not set.
            *is_partial |= number != 0;
            continue;
        };
        match (kind, value(*kind, number, content, is_partial)?) {
            (List(_), item) => {
                object.entry(*name).or_insert(Value::Array(Vec::new())).as_array_mut()?.push(item);
            }
            (Map(_), entry) => {
                let value = entry["value"].as_str().unwrap_or_default();
                object.entry(*name).or_insert(Value::Null)[entry["key"].as_str()?] = value.into();
            }
            (Inline(_), Value::Object(inner)) => object.extend(inner),
            (_, value) if value.is_null() || value == "" => {}
            (_, value) => drop(object.insert((*name).to_owned(), value)),
        }
    }
    Some(Value::Object(object))
}

fn value(kind: Type, number: u64, content: &[u8], is_partial: &mut bool) -> Option<Value> {
    Some(match kind {
        Text => str::from_utf8(content).ok()?.into(),
        Int => number.cast_signed().into(),
        Bool => (number != 0).into(),
        Quantity => message(content, &[(1, "text", Text)], is_partial)?["text"].take(),
        Port => {
            let port =
                message(content, &[(2, "number", Int), (3, "name", Text), OTHERS], is_partial)?;
            port.get("name").unwrap_or(&port["number"]).clone()
        }
        Object(fields) | Inline(fields) => message(content, fields, is_partial)?,
        List(item) => value(*item, number, content, is_partial)?,
        Map(item) => message(content, &[(1, "key", Text), (2, "value", *item)], is_partial)?,
        Ignored => Value::Null,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn field(tag: u32, content: impl AsRef<[u8]>) -> Vec<u8> {
        let mut bytes = Vec::new();
        prost::encoding::bytes::encode(tag, &content.as_ref().to_vec(), &mut bytes);
        bytes
    }

    #[test]
    fn a_pod_with_an_unknown_field_is_partial_and_a_truncated_one_is_refused() {
        let stored = |unknown: &str| {
            let request =
                field(8, field(2, [field(1, "cpu"), field(2, field(1, "250m"))].concat()));
            let container =
                field(2, [field(3, "etcd"), field(3, "--a"), request, field(99, unknown)].concat());
            let volume = field(1, field(2, field(1, field(1, "/data"))));
            [b"k8s\0".to_vec(), field(2, field(2, [volume, container].concat()))].concat()
        };
        let container =
            json!({"command": ["etcd", "--a"], "resources": {"requests": {"cpu": "250m"}}});
        let expected = json!({"spec": {"volumes": [{"hostPath": {"path": "/data"}}], "containers": [container]}});
        assert_eq!(pod(&stored("")), Some((expected.clone(), false)));
        assert_eq!(pod(&stored("set")), Some((expected, true)));
        assert_eq!(pod(&stored("")[..20]), None);
    }
}
