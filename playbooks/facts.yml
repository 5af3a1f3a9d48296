# Gathers facts from every host. Changes nothing.
#
#   rrecover play facts -i inventory/mycluster
#
# Kubespray needs this before a run with `--limit`; the built-in playbooks always probe every host.
- name: Gather facts
  hosts: all
  gather_facts: false
  tasks:
    - name: Read the host's facts
      setup:
      become: true

    - name: Show a summary
      debug:
        msg: >-
          {{ ansible_distribution }} {{ ansible_distribution_version }} on {{ ansible_architecture }},
          {{ ansible_processor_vcpus }} processors, {{ ansible_memtotal_mb }} MB,
          {{ (ansible_default_ipv4 | default({})).address | default('no default address') }}
