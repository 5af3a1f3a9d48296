# Stops trusting the old CA and the old service account signing key, after `replace-ca`.
#
#   rrecover play retire-ca -i inventory/mycluster
#
# From then on, kubeconfigs and tokens that were issued before `replace-ca` are refused: hand out new ones first. Pods
# get new tokens by themselves, and the run waits until all have one.
- decide: retire-ca

- name: Renew tokens that don't expire
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.authority.nodes else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Name the old key as tokens do
      kube_trust:
        action: old_keys
        directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
      register: old_keys

    # The controller manager fills in what is missing.
    - name: Have the new key sign those in Secrets
      kubectl:
        script: |
          found=$(kubectl get secrets --all-namespaces --field-selector type=kubernetes.io/service-account-token \
            -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name} {.data.token}{"\n"}{end}') || exit
          printf '%s\n' "$found" | while read -r namespace name token; do
            for pattern in {{ old_keys.patterns | join(' ') }}; do
              ! echo "$token" | base64 -d | grep -qF -e "$pattern" ||
                kubectl patch secret --namespace "$namespace" "$name" --type json \
                  --patch '[{"op": "remove", "path": "/data/token"}]' </dev/null || exit
            done
          done
      register: renewed
      until: renewed is success
      retries: 5
      changed_when: renewed.stdout != ''

- name: Wait for new tokens
  hosts: "{{ cluster.kube.authority.nodes | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    me: "{{ cluster.kube.authority.nodes[inventory_hostname] }}"
  tasks:
    - name: Search for old tokens of pods and network plugins
      shell: &find_old |
        for pattern in {{ hostvars[cluster.kube.coordinator].old_keys.patterns | join(' ') }}; do
          grep -rlF -e "$pattern" {{ cluster.layout[inventory_hostname].kubernetes.kubelet_root.value }}/pods/*/volumes/kubernetes.io~[ps]* /etc/cni/net.d || true
        done
      register: tokens
      changed_when: false
      check_mode: false

    # When it starts, it gets new ones.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: tokens.stdout != ''

    # Calico copies its token there when it starts, and then only every few hours.
    - name: Restart the pods that have written an old token into /etc/cni/net.d
      kubectl:
        script: |
          found=$(kubectl get pods --all-namespaces --field-selector spec.nodeName={{ me.node }} --output \
            jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name} {.spec.volumes[*].hostPath.path} {"\n"}{end}') || exit
          printf '%s\n' "$found" | grep -E ' /etc/cni/net.d/? ' | while read -r namespace name _; do
            kubectl delete pod --request-timeout=0 --namespace "$namespace" "$name" </dev/null || exit
          done
      delegate_to: "{{ cluster.kube.coordinator }}"
      throttle: 1
      when: "'/etc/cni/net.d' in tokens.stdout"

    - name: Wait until there are none
      shell: *find_old
      register: tokens
      until: tokens.stdout == ''
      retries: 60
      delay: 5
      changed_when: false

- import_playbook: parts/authority.yml
  vars:
    trust: new

# They accept the old CAs until they read extension-apiserver-authentication again.
- name: Restart aggregated API servers
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.authority.nodes else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Find the workloads behind APIServices
      kubectl:
        script: |
          set -e
          services=$(kubectl get apiservices \
            --output jsonpath='{range .items[*].spec.service}{.namespace}/{.name} {end}')
          for service in $services; do
            get() { kubectl get --ignore-not-found --namespace "${service%/*}" "$@"; }
            owner='jsonpath={range .metadata.ownerReferences[?(@.controller==true)]}{.kind}/{.name}{end}'
            pods=$(get endpointslices --selector "kubernetes.io/service-name=${service#*/}" \
              --output jsonpath='{.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}')
            for pod in $pods; do
              workload=$(get "pod/$pod" --output "$owner")
              case $workload in ReplicaSet/*) workload=$(get "$workload" --output "$owner") ;; esac
              case $workload in Deployment/* | DaemonSet/* | StatefulSet/*) echo "${service%/*} $workload" ;; esac
            done
          done
      register: aggregated
      until: aggregated is success
      retries: 5
      changed_when: false
      check_mode: false

    - name: Restart them, and wait until they are ready
      kubectl:
        script: >-
          kubectl rollout restart --namespace {{ item.split() | map('quote') | join(' ') }} &&
          kubectl rollout status --timeout=600s --request-timeout=0 --namespace {{ item.split() | map('quote') | join(' ') }}
      loop: "{{ aggregated.stdout_lines | default([]) | unique }}"
      timeout: 660

# As long as one of them has it, a run that was cut off goes on.
- name: Clear up
  hosts: "{{ cluster.kube.control_plane }}"
  gather_facts: false
  become: true
  tasks:
    - name: Remove the copy of the signing CA
      file:
        path: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}/signing-ca.crt"
        state: absent
