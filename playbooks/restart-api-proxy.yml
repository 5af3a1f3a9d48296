# Points the API proxy on every node to the API servers in the inventory. A proxy that runs with an old configuration
# is restarted.
#
#   rrecover play restart-api-proxy -i inventory/mycluster
#
# Works with Docker, containerd and CRI-O, on a tenth of the nodes at a time.
- decide: restart-api-proxy
- import_playbook: parts/api-proxies.yml
