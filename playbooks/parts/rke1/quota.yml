# The quota is an argument of etcd's container, which only RKE creates.
- name: Leave etcd's quota to RKE
  hosts: etcd_that_is_full:&rke
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Say how to raise the quota
      fail:
        msg: >-
          etcd needs a larger quota, which rrecover cannot set in RKE's containers. Delete keys, or set `quota-backend-bytes:
          {{ space.raise_quota }}` in `services.etcd.extra_args` of `cluster.yml` and run `rke up`; then run this playbook again.
          No member was restarted.
      run_once: true
