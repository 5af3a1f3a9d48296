# shellcheck shell=sh
# Creates a member's data on a k0s controller, which has none of etcd's tools. Appended to commit.sh and scratch.sh;
# snapshot, peer_url and seconds are also set.
#
# A snapshot is restored with `k0s restore`. k0s cannot recover a data directory that has lost quorum, so etcd itself
# runs on a copy, accessible only to root, and turns it into a single-member cluster with every entry in its log.
: inputs "${etcd_pid-} ${peer_url-} ${seconds-} ${snapshot-}"

# make_member DIRECTORY
make_member() {
	if [ -f "$snapshot" ]; then
		restore_by_k0s "$1"
	else
		go_on_alone "$1"
	fi
}

# `k0s restore` takes an archive in the format of `k0s backup`, and adds only the files that the host lacks.
restore_by_k0s() {
	work=$1/k0s
	rm -rf "$1"
	mkdir -p "$work"
	address=${peer_url#*://}
	address=$(printf '%s\n' "${address%:*}" | tr -d '[]')
	printf '%s\n' 'apiVersion: k0s.k0sproject.io/v1beta1' 'kind: ClusterConfig' 'spec:' '  storage:' '    type: etcd' \
		'    etcd:' "      peerAddress: \"$address\"" >"$work/k0s.yaml"
	ln "$snapshot" "$work/etcd-snapshot.db" 2>/dev/null || cp "$snapshot" "$work/etcd-snapshot.db"
	# While a controller runs, `k0s restore` finds its state in /run/k0s and refuses, so hide that directory.
	tar -C "$work" -cf - k0s.yaml etcd-snapshot.db | gzip -1 |
		TMPDIR=$work unshare --mount sh -c '[ ! -d /run/k0s ] || mount -t tmpfs none /run/k0s; exec k0s "$@"' k0s \
			restore --data-dir "$work/data" --config-out "$work/k0s.yaml" - >&2
	mv "$work/data/etcd/member" "$1/member"
	rm -r "$work"
}

go_on_alone() {
	scratch=$1
	copy_member
	commit_all || :
	lead_alone || {
		# etcd may have rejected the change made by commit_all, so retry with an unchanged copy.
		copy_member
		lead_alone
	}
	rm -f "$scratch/log"
}

copy_member() {
	rm -rf "$scratch"
	mkdir "$scratch"
	cp -a --reflink=auto "$snapshot/member" "$scratch/member"
}

# Runs etcd until it logs that it is ready: it is then the leader and has applied its whole Raft log.
lead_alone() {
	start_scratch_etcd
	end=$(($(date +%s) + seconds / 3))
	until grep -q 'ready to serve client requests' "$scratch/log"; do
		if ! kill -0 "$etcd_pid" 2>/dev/null || [ "$(date +%s)" -ge "$end" ]; then
			cat "$scratch/log" >&2
			stop_scratch_etcd
			return 1
		fi
		pause 0.2
	done
	stop_scratch_etcd
}
