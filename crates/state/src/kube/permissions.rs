//! Lists the permissions without which no pod is created or scheduled, or no node joins.

/// A request that a component has to be allowed to make.
#[derive(Debug, PartialEq, Eq)]
pub struct Permission {
    /// A user; for a permission of kubeadm's, a group.
    pub subject: &'static str,
    pub verb: &'static str,
    /// `RESOURCE[.GROUP][/SUBRESOURCE]`, as kubectl spells it.
    pub resource: &'static str,
    /// The ClusterRoleBinding that allows it.
    pub binding: &'static str,
    /// The ClusterRole of a binding that kubeadm creates. The API server creates the others whenever it starts.
    pub kubeadm_role: Option<&'static str>,
}

impl Permission {
    /// Returns the request as `SUBJECT may not VERB RESOURCE`.
    pub fn describe(&self) -> String {
        format!("{} may not {} {}", self.subject, self.verb, self.resource)
    }

    const fn built_in(subject: &'static str, verb: &'static str, resource: &'static str) -> Self {
        Self { subject, verb, resource, binding: subject, kubeadm_role: None }
    }

    const fn bound_by(self, binding: &'static str, kubeadm_role: Option<&'static str>) -> Self {
        Self { binding, kubeadm_role, ..self }
    }
}

/// The binding, and the group, of kubeadm's `admin.conf` since Kubernetes 1.29.
pub const ADMINS: &str = "kubeadm:cluster-admins";
/// The binding that approves the first certificate of a node. kubeadm's manual describes how to do without it.
pub const APPROVAL_OF_JOINS: &str = "kubeadm:node-autoapprove-bootstrap";

const SCHEDULER: &str = "system:kube-scheduler";
const CONTROLLERS: &str = "system:kube-controller-manager";
const JOINING: &str = "system:bootstrappers:kubeadm:default-node-token";

/// The permissions that a probe has the API server review.
#[rustfmt::skip]
pub static PERMISSIONS: [Permission; 12] = [
    Permission::built_in(SCHEDULER, "list", "pods"),
    Permission::built_in(SCHEDULER, "list", "nodes"),
    Permission::built_in(SCHEDULER, "create", "pods/binding"),
    Permission::built_in(CONTROLLERS, "list", "pods"),
    Permission::built_in(CONTROLLERS, "create", "serviceaccounts"),
    Permission::built_in("system:serviceaccount:kube-system:deployment-controller", "create", "replicasets.apps")
        .bound_by("system:controller:deployment-controller", None),
    Permission::built_in("system:serviceaccount:kube-system:replicaset-controller", "create", "pods")
        .bound_by("system:controller:replicaset-controller", None),
    Permission::built_in(ADMINS, "list", "namespaces").bound_by(ADMINS, Some("cluster-admin")),
    Permission::built_in(JOINING, "get", "nodes").bound_by("kubeadm:get-nodes", Some("kubeadm:get-nodes")),
    Permission::built_in(JOINING, "create", "certificatesigningrequests.certificates.k8s.io")
        .bound_by("kubeadm:kubelet-bootstrap", Some("system:node-bootstrapper")),
    Permission::built_in(JOINING, "create", "certificatesigningrequests.certificates.k8s.io/nodeclient")
        .bound_by(APPROVAL_OF_JOINS, Some("system:certificates.k8s.io:certificatesigningrequests:nodeclient")),
    Permission::built_in("system:nodes", "create", "certificatesigningrequests.certificates.k8s.io/selfnodeclient")
        .bound_by("kubeadm:node-autoapprove-certificate-rotation", Some("system:certificates.k8s.io:certificatesigningrequests:selfnodeclient")),
];
