# The manual as a site: `make docs`. It loads nothing from other hosts.
site_name: rrecover
# tools/docs.sh links the top-level pages and docs/ into this directory, so that links work here as in the repository.
docs_dir: target/manual
site_dir: target/site
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: /docs/decisions/0*.md

theme:
  name: material
  font: false
  features: [content.code.copy, navigation.footer, navigation.indexes, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Use the dark theme}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Use the light theme}
extra_css: [docs/site.css]
# The `offline` plugin would load a script from a CDN, so search needs a web server.
plugins: [search]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true

nav:
  - Overview: README.md
  - docs/install.md
  - docs/tutorial.md
  - In an outage:
      - docs/guides/diagnose.md
      - docs/guides/connection-refused.md
      - docs/guides/power-cut.md
      - docs/guides/quorum-lost.md
      - docs/guides/control-plane-dead.md
      - docs/guides/certificates-expired.md
      - docs/guides/etcd-full.md
      - docs/guides/something-deleted.md
      - docs/guides/everything-lost.md
      - docs/guides/data-differs.md
      - docs/guides/run-interrupted.md
      - docs/guides/undo.md
  - Other guides:
      - docs/guides/backups.md
      - docs/guides/point-in-time.md
      - docs/guides/inspect-backup.md
      - docs/guides/monitoring.md
      - docs/guides/add-nodes.md
      - docs/guides/remove-nodes.md
      - docs/guides/endpoint.md
      - docs/guides/replace-ca.md
      - docs/guides/change-addresses.md
      - docs/guides/update-etcd.md
      - docs/guides/clean-up.md
      - docs/guides/several-bastions.md
      - docs/guides/coming-from-ansible.md
  - Distributions:
      - docs/distributions/README.md
      - docs/distributions/kubespray.md
      - docs/distributions/kubeadm.md
      - docs/distributions/kubeadm-external.md
      - docs/distributions/k3s.md
      - docs/distributions/k0s.md
      - docs/distributions/rke2.md
      - docs/distributions/rke1.md
      - docs/distributions/openshift4.md
      - docs/distributions/okd3.md
      - docs/distributions/microshift.md
  - Concepts:
      - docs/concepts/clusters.md
      - docs/concepts/recovery.md
      - docs/concepts/quorum.md
      - docs/concepts/data-safety.md
      - docs/concepts/repairs.md
  - Reference:
      - docs/reference/commands.md
      - docs/reference/built-in-playbooks.md
      - docs/reference/verdicts.md
      - docs/reference/rules.md
      - docs/reference/requirements.md
      - docs/reference/layout.md
      - docs/reference/inventory.md
      - docs/reference/configuration.md
      - docs/reference/ssh.md
      - docs/reference/playbooks.md
      - docs/reference/modules.md
      - docs/reference/steps.md
      - docs/reference/templates.md
      - docs/reference/facts.md
      - docs/reference/lab.md
      - docs/reference/glossary.md
  - Evidence:
      - docs/evidence/reliability.md
      - docs/evidence/security.md
      - docs/evidence/performance.md
      - docs/evidence/comparison.md
      - docs/versions.md
      - docs/decisions/README.md
  - Project:
      - docs/upgrading.md
      - CHANGELOG.md
      - SECURITY.md
      - CONTRIBUTING.md
      - docs/architecture.md
