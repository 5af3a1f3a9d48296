# Installs the add-ons and waits for them. Runs on the first control plane, in the directory of their manifests.
for addon in kube-proxy coredns; do
    kubeadm init phase addon "$addon" --config /etc/kubernetes/kubeadm-config.yaml --print-manifest >"$addon.yaml"
done
kubectl create --kustomize .

deadline=$(($(date +%s) + 600))
until kubectl wait deployment --all --all-namespaces --for=condition=Available --timeout=20s &&
    kubectl rollout status daemonset --namespace kube-system --timeout=20s &&
    kubectl rollout status daemonset --namespace kube-flannel --timeout=20s && kubectl top nodes; do
    if [ "$(date +%s)" -gt "$deadline" ]; then
        kubectl get pods --all-namespaces --output wide >&2
        exit 1
    fi
    sleep 2
done
