//! Restored objects belong to their owners again, whatever the API server had stored.

use crate::rehearsal::Rehearsal;

/// Defines `settings DATA`, which applies a ConfigMap server-side, and `legacy DATA`, which applies one client-side.
const APPLY: &str = r#"set -e
map() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1, namespace: shop}, data: {$2}}" | sed '1i ---'; }
settings() { map settings "$1" | kubectl apply --server-side --field-manager=helm -f -; }
legacy() { map legacy "$1" | kubectl apply -f -; }
"#;

const SHOP: &str = r#"
kubectl delete namespace shop --ignore-not-found
kubectl create namespace shop
settings 'a: one, b: two'; legacy 'a: one, b: two'; map forbidden 'a: one' | kubectl create -f -
kubectl -n shop create serviceaccount default || :
kubectl -n shop annotate serviceaccount default team=shop
map owned 'a: one' | kubectl apply -f -
uid=$(kubectl -n shop get configmap settings -o 'jsonpath={.metadata.uid}')
kubectl -n shop patch configmap owned --patch "---
{metadata: {ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: settings, uid: $uid}]}}" --type=merge
kubectl create -f - <<END
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 0
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: busybox, env: [{name: FOO, value: chart}, {name: FOO, value: user}]}]}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disks}, provisioner: example.com/disks, allowVolumeExpansion: true}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {storageClassName: disks, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /srv}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec:
  {storageClassName: disks, volumeName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}},
   dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: gone}}
END
kubectl -n shop wait --for=jsonpath={.status.phase}=Bound pvc/data --timeout=60s"#;

/// Rejects one of the objects from now on.
const POLICY: &str = r#"
kubectl create -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: names}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}
  validations: [{expression: "object.metadata.name != 'forbidden'"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: names}
spec: {policyName: names, validationActions: [Deny]}
END"#;

const MANAGERS: &str = "kubectl -n shop get configmap/settings configmap/legacy deployment/web -o \
    jsonpath='{range .items[*].metadata.managedFields[*]}{.manager} {.operation} {.subresource} {.fieldsV1}{\"\\n\"}{end}' | grep -v ' status '";

pub(crate) async fn the_next_apply_does_what_it_would_have_done_without_the_restore(
    cluster: &Rehearsal,
) {
    let on = async |script: &str| cluster.on("node1", &format!("{APPLY}{script}")).await;
    let [store, key] =
        ["store", "backup.key"].map(|name| cluster.directory().join(name).display().to_string());
    on(SHOP).await;
    let managers = on(MANAGERS).await;
    cluster.rrecover(&["backup", "init", &store, "--identity", &key, "--cluster=prod"]).exits(0);
    cluster.rrecover(&["backup", "create", "--tags=etcd,control-plane"]).exits(0);
    let restore = |more: &[&str]| {
        cluster.rrecover(
            &[
                &["backup", "restore-objects", "--namespace=shop", "--wait=0", "--identity", &key],
                more,
            ]
            .concat(),
        )
    };

    // Objects that exist: a claim has grown, a key was added, and the variable that is set twice has changed.
    on(r#"kubectl -n shop patch pvc data -p '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}'
        settings 'a: changed, b: two, c: new'
        kubectl -n shop get deployment web -o yaml | sed 's/value: user/value: other/' | kubectl replace -f -"#).await;
    restore(&[]).exits(3).says("Cluster prod: Create or change 2 objects");
    restore(&["--yes"]).exits(3).says("Deployment shop/web: it cannot be merged");
    restore(&["--yes", "--force-conflicts"]).exits(0).says("restored 2 objects");
    let seen = "kubectl -n shop get configmap/settings configmap/legacy deployment/web pvc/data -o jsonpath='{..data} {..env[*].value} {..requests}'";
    assert_eq!(
        on(seen).await,
        r#"{"a":"one","b":"two","c":"new"} {"a":"one","b":"two"} chart user {"storage":"2Gi"}"#
    );
    on("settings 'a: next'").await;
    assert!(on(seen).await.starts_with(r#"{"a":"next"} "#));

    on(&format!("{POLICY}\nkubectl delete namespace shop; kubectl delete pv disk")).await;
    let lock = r#"{"run":"OTHER","owner":"ann","machine":"elsewhere","pid":1,"since":"now"}"#;
    on(&format!("echo '{lock}' >/var/lib/rrecover/lock")).await;
    restore(&["--yes"]).exits(3).says("is locked by run OTHER");
    restore(&["--yes", "--take-over"])
        .exits(2)
        .says("but the cluster rejected 1 object")
        .says("ConfigMap shop/forbidden: ");
    assert_eq!(on(MANAGERS).await, managers);
    on("settings 'a: next'; legacy 'a: next'; ! test -e /var/lib/rrecover/lock").await;
    assert_eq!(on(seen).await, r#"{"a":"next"} {"a":"next"} chart user {"storage":"1Gi"}"#);
    let others = "kubectl -n shop get configmap/owned serviceaccount/default -o jsonpath='{..data} {..ownerReferences[*].name} {..annotations.team}'";
    assert_eq!(on(others).await, r#"{"a":"one"} settings shop"#);
    cluster.here(&["runs"]).exits(0).says("restore-objects");
    cluster.here(&["runs", "show"]).exits(0).says("create  Deployment shop/web");

    // Without curl, kubectl sends each request. A copy's claim starts empty, and not from its source.
    on("kubectl delete validatingadmissionpolicybinding names; for curl in $(command -v curl); do mv $curl /root; done").await;
    restore(&["--yes", "--rename-namespace=copy"]).exits(0).says("copy/data starts empty");
    assert_eq!(
        on("kubectl -n copy get pvc data -o jsonpath='{.spec.dataSource}{.spec.dataSourceRef}'")
            .await,
        ""
    );
    assert_eq!(on(&MANAGERS.replace("shop", "copy")).await, managers);
    assert_eq!(on(&others.replace("shop", "copy")).await, r#"{"a":"one"} settings shop"#);
    on("mv /root/curl /usr/bin").await;
}
