# nfpm configuration for the deb and rpm packages. `make packages` sets VERSION, ARCH and DIST, the
# directory with the binary, the manual pages and the shell completions.
name: eider
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: Eider <packages@eider.invalid>
description: |-
  authoritative DNS server, replicated with Raft
  A name server that runs as a small cluster. Every node accepts changes, and
  Raft applies them in the same order everywhere. Each node answers queries
  from its own store, with or without a quorum.
license: Apache-2.0
contents:
  - {expand: true, src: "${DIST}/linux-${ARCH}/eider", dst: /usr/bin/eider, file_info: {mode: 0755}}
  - {src: examples/eider.service, dst: /usr/lib/systemd/system/eider.service, file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/share/man/*.1.gz", dst: /usr/share/man/man1/, file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/share/completion/eider.bash", dst: /usr/share/bash-completion/completions/eider, file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/share/completion/eider.fish", dst: /usr/share/fish/vendor_completions.d/eider.fish,
     file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/share/completion/_eider", dst: /usr/share/zsh/vendor-completions/_eider, packager: deb,
     file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/share/completion/_eider", dst: /usr/share/zsh/site-functions/_eider, packager: rpm,
     file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/changelog.gz", dst: /usr/share/doc/eider/changelog.gz, file_info: {mode: 0644}}
  - {expand: true, src: "${DIST}/THIRD-PARTY", dst: /usr/share/doc/eider/THIRD-PARTY, file_info: {mode: 0644}}
  - {src: examples/alerts.yml, dst: /usr/share/doc/eider/alerts.yml, file_info: {mode: 0644}}
  - {src: examples/eider.logrotate, dst: /usr/share/doc/eider/eider.logrotate, file_info: {mode: 0644}}
  - {src: examples/grafana.json, dst: /usr/share/doc/eider/grafana.json, file_info: {mode: 0644}}
  - {src: cmd/eider/package/copyright, dst: /usr/share/doc/eider/copyright, file_info: {mode: 0644}}
  - {dst: /etc/eider, type: dir, file_info: {mode: 0750}}
scripts:
  postinstall: cmd/eider/package/postinstall.sh
  preremove: cmd/eider/package/preremove.sh
  postremove: cmd/eider/package/postremove.sh
rpm:
  buildhost: localhost # the default is the name of the host
overrides:
  deb: {depends: [passwd]}
  rpm: {depends: [shadow-utils, util-linux]}
