# Runs a playbook of Kubespray on this lab: `play cluster.yml`, with any options of ansible-playbook. The lines above
# set CHECKOUT, PYTHON, PYTHONPATH, MIRROR and ADDRESS.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
export PYTHONPATH ANSIBLE_CONFIG="$CHECKOUT/ansible.cfg" ANSIBLE_CACHE_PLUGIN_CONNECTION="$here/facts"
export ANSIBLE_STRATEGY=mitogen_linear ANSIBLE_STRATEGY_PLUGINS="$PYTHONPATH/ansible_mitogen/plugins/strategy"
# The inventory has the options of SSH, and the hosts' keys are known.
export ANSIBLE_SSH_ARGS='-o BatchMode=yes' ANSIBLE_HOST_KEY_CHECKING=true LC_ALL=C.UTF-8
cd "$CHECKOUT"

playbook() {
    "$PYTHON" "$here/mirror.py" serve "$MIRROR" "$ADDRESS" \
        timeout --foreground 3600 "$PYTHON" -m ansible playbook --inventory "$here/../inventory-direct/inventory.ini" "$@"
}

[ -e "$here/downloads.json" ] || playbook "$here/downloads.yml"
# Hosts have the packages that they need, and reach no package mirror.
playbook --extra-vars "@$here/downloads.json" --extra-vars '{"pkgs": {}}' "$@"
