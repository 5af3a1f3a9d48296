//! Parses pod disruption budgets, and finds those that block the eviction of a pod.

use super::Pod;
use super::json::items;
use serde::Deserialize;
use serde_json::{Map, Value};

/// A PodDisruptionBudget.
#[derive(Debug, Clone)]
pub struct Budget {
    namespace: String,
    name: String,
    selector: Option<Selector>,
    /// How many more pods may be evicted now.
    allowed: i64,
}

#[derive(Deserialize)]
struct Object {
    metadata: Metadata,
    spec: Spec,
    #[serde(default)]
    status: Status,
}

#[derive(Deserialize)]
struct Metadata {
    name: String,
    namespace: String,
}

#[derive(Deserialize)]
struct Spec {
    selector: Option<Selector>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    disruptions_allowed: i64,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Selector {
    match_labels: Map<String, Value>,
    match_expressions: Vec<Expression>,
}

#[derive(Debug, Clone, Deserialize)]
struct Expression {
    key: String,
    operator: String,
    #[serde(default)]
    values: Vec<Value>,
}

impl Budget {
    /// Parses a list of budgets.
    pub(super) fn list(list: &Value) -> Result<Vec<Self>, String> {
        let objects: Vec<Object> = items("disruption budgets", list)?;
        // An empty selector matches no pod in `policy/v1beta1`, and every pod in `policy/v1`.
        let beta = list["apiVersion"] == "policy/v1beta1";
        Ok(objects
            .into_iter()
            .map(|object| Self {
                namespace: object.metadata.namespace,
                name: object.metadata.name,
                selector: object.spec.selector.filter(|selector| !(beta && selector.is_empty())),
                allowed: object.status.disruptions_allowed,
            })
            .collect())
    }

    /// Returns whether this budget currently blocks the eviction of the pod.
    pub fn blocks(&self, pod: &Pod) -> bool {
        let about = self.namespace == pod.namespace
            && self.selector.as_ref().is_some_and(|selector| selector.matches(&pod.labels));
        about && self.allowed <= 0
    }

    /// Returns `namespace/name`.
    pub fn label(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }
}

impl Selector {
    fn is_empty(&self) -> bool {
        self.match_labels.is_empty() && self.match_expressions.is_empty()
    }

    fn matches(&self, labels: &Map<String, Value>) -> bool {
        self.match_labels.iter().all(|(key, value)| labels.get(key) == Some(value))
            && self.match_expressions.iter().all(|expression| expression.matches(labels))
    }
}

impl Expression {
    fn matches(&self, labels: &Map<String, Value>) -> bool {
        let label = labels.get(&self.key);
        let listed = label.is_some_and(|label| self.values.contains(label));
        match self.operator.as_str() {
            "In" => listed,
            "NotIn" => !listed,
            "Exists" => label.is_some(),
            "DoesNotExist" => label.is_none(),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_budget_blocks_what_it_is_about_when_it_is_used_up() {
        let pods = Pod::list(&json!({"items": [{"metadata": {
            "name": "p", "namespace": "shop", "uid": "1", "labels": {"app": "db", "tier": "a"},
        }}]}))
        .unwrap();
        let budget = |version: &str, namespace: &str, selector: Value, allowed: i64| {
            let list = json!({"apiVersion": version, "items": [{
                "metadata": {"name": "b", "namespace": namespace},
                "spec": {"selector": selector},
                "status": {"disruptionsAllowed": allowed},
            }]});
            Budget::list(&list).unwrap().remove(0)
        };
        let rule = |operator: &str, values: Value| json!({"matchExpressions": [{"key": "tier", "operator": operator, "values": values}]});
        let cases = [
            ("shop", json!({"matchLabels": {"app": "db"}}), 0, true),
            ("shop", json!({"matchLabels": {"app": "db"}}), 1, false),
            ("other", json!({"matchLabels": {"app": "db"}}), 0, false),
            ("shop", json!({"matchLabels": {"app": "web"}}), 0, false),
            ("shop", json!({}), 0, true),
            ("shop", Value::Null, 0, false),
            ("shop", rule("In", json!(["a", "b"])), 0, true),
            ("shop", rule("NotIn", json!(["a"])), 0, false),
            ("shop", rule("Exists", json!([])), 0, true),
            ("shop", rule("DoesNotExist", json!([])), 0, false),
            ("shop", rule("Gt", json!(["1"])), 0, false),
        ];
        for (namespace, selector, allowed, want) in cases {
            let budget = budget("policy/v1", namespace, selector.clone(), allowed);
            assert_eq!(budget.blocks(&pods[0]), want, "{selector} {allowed}");
        }
        assert!(!budget("policy/v1beta1", "shop", json!({}), 0).blocks(&pods[0]));
    }
}
