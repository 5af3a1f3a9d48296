# The etcd operator would put its own quota back.
- name: Leave the quota to OpenShift
  hosts: etcd_that_is_full_under_an_operator
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Stop, and say where to raise it
      fail:
        msg: >-
          OpenShift's etcd operator keeps the quota. Raise it there:
          oc patch etcd/cluster --type=merge -p
          '{"spec": {"backendQuotaGiB": {{ [space.raise_quota // 1073741824, 1] | max }}}}'
      run_once: true
