# The .deb and the .rpm. `dist.sh` sets the variables, and runs nfpm in a directory with these files.
name: rrecover
arch: ${GOARCH}
version: ${VERSION}
section: admin
maintainer: The rrecover authors
description: Brings a broken Kubernetes control plane back over SSH
license: Apache-2.0
umask: 0o022
overrides:
  deb:
    depends: ["libc6 (>= 2.17)"]
  rpm:
    depends: ["glibc >= 2.17"]
contents:
  - { src: rrecover, dst: /usr/bin/rrecover, file_info: { mode: 0755 } }
  - { src: man/*.1.gz, dst: /usr/share/man/man1/ }
  - { src: completions.bash, dst: /usr/share/bash-completion/completions/rrecover }
  - { src: completions.fish, dst: /usr/share/fish/vendor_completions.d/rrecover.fish }
  - { src: completions.zsh, dst: /usr/share/zsh/vendor-completions/_rrecover, packager: deb }
  - { src: completions.zsh, dst: /usr/share/zsh/site-functions/_rrecover, packager: rpm }
  - { src: LICENSE, dst: /usr/share/doc/rrecover/copyright, packager: deb }
  - { src: LICENSE, dst: /usr/share/licenses/rrecover/LICENSE, packager: rpm }
