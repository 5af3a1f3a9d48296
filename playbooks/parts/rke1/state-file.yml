# Before the hosts, so that a run that is cut off does it again. RKE puts what stands there on the hosts.
- name: Renew the certificates in RKE's state file
  hosts: "{{ (cluster.kube.renew.again | list)[:1] if cluster.distribution == 'rke1' else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Renew expiring certificates
      rke_state:
        file: "{{ rke_state_file }}"
        authorities: "{{ cluster.kube.renew.authorities }}"
        days: "{{ renew_before | default(30) }}"
      register: state
      when: rke_state_file is defined

    - name: Say what is left to do
      debug:
        msg: >-
          there is no {{ rke_state_file }}: before the next `rke up`, run `rke cert rotate --config cluster.yml` where RKE's
          state file is
      when: state.missing | default(false)
