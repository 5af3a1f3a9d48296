# shellcheck shell=sh
# Updates the SHA-1 of the proxy's configuration in its manifest, if that has one, and waits for the new pod. Requires
# container.sh. MANIFEST is the path without its extension.
: inputs "${CONFIG-} ${MANIFEST-}"

sum=$(sha1sum <"$CONFIG" | cut -d ' ' -f 1)
for manifest in "$MANIFEST".yml "$MANIFEST".yaml; do
	grep -s -e '-cfg-checksum:' "$manifest" | grep -qv "$sum" || continue
	running=$(mains)
	# The kubelet ignores files whose names start with a dot.
	new=${manifest%/*}/.rrecover-new
	cp -p "$manifest" "$new" && sed "/-cfg-checksum:/s/[0-9a-f]\{40\}/$sum/" "$manifest" >"$new" || exit 1
	cmp -s "$new" "$manifest" && rm "$new" && continue
	mv "$new" "$manifest" && relabel "$manifest" && wait_for_new "$running" || exit 1
done
