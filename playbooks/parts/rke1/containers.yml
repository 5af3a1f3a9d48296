# RKE has no units or manifests: a backup records how each container was started.
- name: Recreate RKE's containers
  hosts: "{{ cluster.rebuild | map(attribute='host') | list if cluster.distribution == 'rke1' else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Set up etcd members
    me: "{{ cluster.rebuild | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    # They name secrets: the file is removed again.
    - name: Copy how RKE's containers were started
      copy:
        src: "{{ me.files | regex_replace('files\\.tar$', 'containers.sh') }}"
        dest: /var/lib/rrecover/containers.sh
        mode: "0600"

    # Docker pulls their images where it has none. Nothing starts before etcd has its data.
    - name: Create RKE's containers
      shell: |
        trap 'rm /var/lib/rrecover/containers.sh' EXIT
        docker() {
          shift 2
          for word; do
            case $word in --name=*) name=${word#--name=} ;; esac
          done
          command docker container inspect "$name" >/dev/null 2>&1 || command docker create "$@"
        }
        # shellcheck source=/dev/null
        . /var/lib/rrecover/containers.sh
      timeout: 1800
