# Adds an unknown option to the API server, so that it exits at every start.
set -eu
manifest=/etc/kubernetes/manifests/kube-apiserver.yaml
broken=$(mktemp -p /etc/kubernetes)
sed 's/^\( *\)- kube-apiserver$/&\n\1- --no-such-option=lab/' "$manifest" >"$broken"
chmod 0600 "$broken"
mv "$broken" "$manifest"
