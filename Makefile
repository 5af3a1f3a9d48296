# Two commands matter: `make demo` shows the main job on real hosts, `make test` runs the tests.
# Both install what they need on a Debian machine with root and Rust. `make check` needs only Rust.

.PHONY: demo test test-all test-kube test-peers snapshots recordings bench reliability build dist test-dist lint setup ci advisories fuzz
.PHONY: check docs matrix picture

demo: setup
	cargo build --release --locked
	./demo/quorum-lost.sh target/release/rrecover

# Before each commit: format, clippy, and the tests that need no root, Docker or network.
check:
	cargo fmt --check
	cargo clippy --locked --all-targets -- -D warnings
	cargo test --locked

# The tests that need no Go. `WITH=ci` adds the tier `ci`, `WITH=lint` only the lints; `ONLY='WORD…'` selects tests by name.
test: setup
	./tools/test.py $(WITH:%=--%) $(ONLY)

# Every tier, which takes hours. It continues from tests/results.tsv, and skips what has passed at this commit or `SINCE=COMMIT`.
# `MINUTES=60` runs the next hour of it, and `PART=2/8` the second of eight parts.
ALL = ./tools/test.py --all $(MINUTES:%=--minutes=%) $(PART:%=--part=%) $(SINCE:%=--since=%) $(ONLY)
THEN_MATRIX = status=$$?; $(MAKE) --silent matrix FLAGS=--features=test-hosts && exit $$status
test-all:
	./tools/setup.sh --all
	$(ALL); $(THEN_MATRIX)

# The same for the tests on a real Kubernetes. The first time they build it, which takes a quarter of an hour.
test-kube: setup
	$(ALL) --test=kube_lab --test=kube_modules --test=kubernetes; $(THEN_MATRIX)

# Accepts changed decisions, plans, help texts and the reference of playbooks; review them with `git diff`.
snapshots:
	INSTA_UPDATE=always cargo test --locked --lib --bins --test decisions --test playbooks --test cli

# Records their input again in real labs, or some of it: `ONLY='okd3 rke1'`.
recordings: setup
	cargo build --locked
	./tools/record.py $${CARGO_TARGET_DIR:-target}/debug/rrecover $(ONLY)
	$(MAKE) snapshots

# Asks ansible-core about every case and renews the record in tests/fixtures/answers; `ASK=new` only where there is none.
test-peers: ASK = all
test-peers: setup
	RRECOVER_PEERS=$(ASK) cargo test --locked --features test-hosts --no-fail-fast --test playbook_differential \
		--test template_differential --test inventory_differential --test facts_differential -- --skip needs_checkout_of_

# Times recoveries beside the same by hand, and the engine beside other tools, which it installs outside of this tree, and
# writes docs/evidence/performance.md. Three hours on a machine that does nothing else, and 60 GB of disk.
# RRECOVER_KUBESPRAY is a checkout of Kubespray, and RRECOVER_RELEASED the binary of the last release, for the comparisons.
bench: setup
	cargo build --release --locked --features test-hosts --bin rrecover --example floor --example writer
	./benches/outage.py $${CARGO_TARGET_DIR:-target}/release/rrecover "$(RRECOVER_KUBESPRAY)"
	./benches/diagnose.py $${CARGO_TARGET_DIR:-target}/release/rrecover "$(RRECOVER_RELEASED)"
	[ -z "$(RRECOVER_RELEASED)" ] || ./benches/release.py $${CARGO_TARGET_DIR:-target}/release/rrecover "$(RRECOVER_RELEASED)"
	./benches/follow.sh $${CARGO_TARGET_DIR:-target}/release/rrecover $${CARGO_TARGET_DIR:-target}/release/examples/writer
	./benches/history.py $${CARGO_TARGET_DIR:-target}/release/rrecover
	./benches/recovery.py $${CARGO_TARGET_DIR:-target}/release/rrecover
	./benches/large.py $${CARGO_TARGET_DIR:-target}/release/rrecover
	./benches/salvage.py $${CARGO_TARGET_DIR:-target}/release/rrecover
	./benches/speed.py $${CARGO_TARGET_DIR:-target}/release/rrecover $${CARGO_TARGET_DIR:-target}/release/examples/floor

# Stages the fault sweep again, runs the tests that docs/evidence/reliability.md names, and writes their results there.
# Then runs every variation that `make test-all` rotates, which needs RRECOVER_KUBESPRAY. `ONLY=WORD` runs only some of the named tests.
reliability: setup
	cargo build --locked --features test-hosts
	[ -n "$(ONLY)" ] || for shape in etcd-1 kubeadm-1 kubeadm-3 edges-1 k3s-1 sqlite-1; do \
		python3 tools/sweep $${CARGO_TARGET_DIR:-target}/debug/rrecover $$shape '' --labs 2 || exit; done
	./tools/reliability.py $(ONLY)
	[ -n "$(ONLY)" ] || ./tools/test.py --reliability

# The manual as a site with search, in target/site; `tools/docs.sh serve` shows it. Checks links and spelling.
docs: setup
	./tools/docs.sh

# Generates the support matrix from the distributions and tests/results.tsv.
matrix:
	RRECOVER_WRITE=1 cargo test --locked $(FLAGS) --lib the_support_matrix_is_current

# Records a recovery in a lab for the README; needs tmux.
picture: setup
	cargo build --locked
	./tools/picture.py $${CARGO_TARGET_DIR:-target}/debug/rrecover

build:
	cargo build --release --locked

# The packages, in dist/: see docs/install.md. `ONLY=x86_64` leaves arm64 out.
dist:
	./tools/setup.sh dist
	./tools/dist.sh $(ONLY)

# Runs the packages in dist/ against a lab.
test-dist:
	./tools/setup.sh test-dist
	./tests/packages.sh $(ONLY)

lint: setup
	cargo fmt --check
	cargo clippy --locked --all-targets --features test-hosts -- -D warnings
	RUSTDOCFLAGS='-D warnings -A rustdoc::private-intra-doc-links' cargo doc --locked --no-deps --document-private-items
	git ls-files -z '*.sh' | xargs -0 shellcheck --shell=sh
	shellcheck .ci/run
	./tools/run-tool.sh actionlint
	./tools/python-lint.sh
	./tools/docs.sh
	./tools/run-tool.sh cargo-deny check bans licenses sources

setup:
	./tools/setup.sh

ci:
	./.ci/run

advisories:
	./tools/run-tool.sh cargo-deny check advisories

# Ten minutes a target; needs cargo-fuzz.
fuzz:
	./tools/fuzz.sh 600
