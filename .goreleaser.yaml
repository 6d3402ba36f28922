# A release, which `make release` builds from the tag that is checked out, or as a snapshot with the number in the source.
# `make packages` tests it.
version: 2
project_name: redfence
dist: tmp/release

snapshot:
  version_template: "{{ .Env.NUMBER }}"

before:
  hooks:
    - make pages
    - deploy/release-assets {{ .Version }} tmp/assets

builds:
  - main: ./cmd/redfence
    env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags: ["-s -w -X main.version={{ if .IsSnapshot }}{{ .Env.VERSION }}{{ else }}{{ .Summary }}{{ end }}"]
    goos: [linux, darwin]
    goarch: [amd64, arm64]

archives:
  - name_template: "{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    wrap_in_directory: true
    files: [{src: tmp/_archive, dst: .}] # tools/archive-files defines them

nfpms:
  - formats: [deb]
    vendor: Redfence
    maintainer: The Redfence authors <noreply@github.com>
    homepage: https://github.com/redfence/redfence
    license: Apache-2.0
    section: net
    description: |-
      lock server that speaks the Redis protocol and replicates through Raft
      Redlock libraries and other Redis lock clients use it unchanged. A granted
      lock survives crashes and failovers, and each grant has a fencing token, by
      which a resource can refuse a client that writes after its lease has ended.
    bindir: /usr/bin
    scripts:
      postinstall: deploy/debian/postinst
      preremove: deploy/debian/prerm
      postremove: deploy/debian/postrm
    contents:
      - {src: deploy/redfence.yaml, dst: /etc/redfence/redfence.yaml, type: config|noreplace, file_info: {mode: 0644}}
      - {src: deploy/redfence.service, dst: /usr/lib/systemd/system/redfence.service, file_info: {mode: 0644}}
      - {src: deploy/proxy.yaml, dst: /etc/redfence/proxy.yaml, type: config|noreplace, file_info: {mode: 0644}}
      - {src: deploy/redfence-proxy.service, dst: /usr/lib/systemd/system/redfence-proxy.service, file_info: {mode: 0644}}
      - {src: deploy/redfence-backup.service, dst: /usr/lib/systemd/system/redfence-backup.service, file_info: {mode: 0644}}
      - {src: deploy/redfence-backup.timer, dst: /usr/lib/systemd/system/redfence-backup.timer, file_info: {mode: 0644}}
      - {src: deploy/alerts.yaml, dst: /usr/share/redfence/alerts.yaml, file_info: {mode: 0644}}
      - {src: deploy/grafana.json, dst: /usr/share/redfence/grafana.json, file_info: {mode: 0644}}
      - {src: deploy/redfence.sysusers, dst: /usr/lib/sysusers.d/redfence.conf, file_info: {mode: 0644}}
      - {src: deploy/debian/copyright, dst: /usr/share/doc/redfence/copyright, file_info: {mode: 0644}}
      - {src: tmp/_archive/THIRD_PARTY_LICENSES, dst: /usr/share/doc/redfence/THIRD_PARTY_LICENSES, file_info: {mode: 0644}}
      - {src: tmp/pages/CHANGELOG.md.gz, dst: /usr/share/doc/redfence/CHANGELOG.md.gz, file_info: {mode: 0644}}
      - {src: "tmp/pages/*.1.gz", dst: /usr/share/man/man1/, file_info: {mode: 0644}}
      - {src: tmp/pages/redfence.bash, dst: /usr/share/bash-completion/completions/redfence, file_info: {mode: 0644}}
      - {src: tmp/pages/_redfence, dst: /usr/share/zsh/vendor-completions/_redfence, file_info: {mode: 0644}}
      - {src: tmp/pages/redfence.fish, dst: /usr/share/fish/vendor_completions.d/redfence.fish, file_info: {mode: 0644}}

checksum:
  name_template: checksums.txt
  extra_files: [{glob: tmp/assets/*}]

release:
  extra_files: [{glob: tmp/assets/*}]

changelog:
  disable: true
