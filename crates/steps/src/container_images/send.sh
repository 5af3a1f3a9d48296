# shellcheck shell=sh
# Defines `send NAME…`, which prints an archive for `load` on another host. Requires images.sh.
#
# `ctr images export` makes a call to containerd for every 32 KiB, which takes far longer than to read the blobs from
# the content store. The import verifies their digests.
: inputs "${client-} ${runtime_root-}"

# blobs DIGEST…: prints the path of each blob that these refer to. Fails if an image lacks a layer, as it does with
# `discard_unpacked_layers`. An index may lack the manifests of other platforms.
blobs() {
	ctr -n k8s.io content list | awk -v "roots=$*" '
		function follow(digest,    all, at, child) {
			if (seen[digest]++) return
			if (!(digest in labels) || labels[digest] !~ /content\.[lm]\.[0-9]/) exit 1
			print "blobs/sha256/" substr(digest, 8)
			for (at = split(labels[digest], all, ","); at > 0; at--) {
				child = substr(all[at], index(all[at], "=") + 1)
				if (all[at] ~ /gc\.ref\.content\.m\./) { if (child in labels) follow(child) }
				else if (all[at] ~ /gc\.ref\.content\./ && !seen[child]++) print "blobs/sha256/" substr(child, 8)
			}
		}
		{ labels[$1] = $NF }
		END { for (count = split(roots, root, " "); count > 0; count--) follow(root[count]) }'
}

# Makes the working directory an OCI image layout of these images, and sets `files`.
lay_out() {
	ln -s "$runtime_root/io.containerd.content.v1.content/blobs" blobs && listed=$(ctr -n k8s.io images list) || return
	manifests='' roots=''
	for image; do
		found=$(printf '%s\n' "$listed" | awk -v "name=$image" '$1 == name { print $2, $3 }')
		size=$(stat -c %s "blobs/sha256/${found##*:}") && [ -n "$found" ] || return
		manifests=$manifests$(printf ',{"mediaType":"%s","digest":"%s","size":%s,"annotations":{"io.containerd.image.name":"%s"}}' \
			"${found% *}" "${found#* }" "$size" "$image")
		roots="$roots ${found#* }"
	done
	files=$(blobs "$roots") || return
	for file in $files; do [ -f "$file" ] || return; done
	echo '{"imageLayoutVersion":"1.0.0"}' >oci-layout && printf '{"schemaVersion":2,"manifests":[%s]}' "${manifests#,}" >index.json
}

# A single image is left to the runtime's client, so that the second attempt, one by one, does not depend on this.
send() (
	if [ "$client" = ctr ] && [ $# -gt 1 ] && room=$(mktemp -d); then
		remove_at_exit "$room"
		# shellcheck disable=SC2086 # paths without spaces
		if cd "$room" && lay_out "$@" 2>/dev/null; then tar -cf - oci-layout index.json $files; exit; fi
	fi
	save "$@"
)

# The same through gzip. It fails if either does.
send_compressed() {
	{ failed=$({ { send "$@" 3>&- || echo send >&3; } | gzip -1 || echo gzip >&3; } 3>&1 >&4); } 4>&1
	[ -z "$failed" ]
}
