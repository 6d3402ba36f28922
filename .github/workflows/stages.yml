# One job of ci.yml: some stages of a gate.
name: Stages

on:
  workflow_call:
    inputs:
      gate: { type: string, required: true, description: ci or ci-full }
      stages: { type: string, required: true, description: the arguments of tools/gate }
      cache: { type: string, required: true, description: the name of the cache }

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: golang:1.27-bookworm # make deps installs the packages of Debian 12
      options: --privileged --init # the tests mount file systems, and leave orphans to init
      volumes: [/var/lib/containers] # podman can't keep its layers on the container's overlay file system
    env:
      CACHED: |
        ~/.cache
        ~/.npm
        /go/pkg/mod
        /root/.m2/repository
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
      - id: setup
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          echo "go=$(go env GOVERSION)" >>"$GITHUB_OUTPUT"
          echo "week=$(date -u +%G-%V)" >>"$GITHUB_OUTPUT"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2
      # Each tool checks its own cached files, so an old cache only costs time. A new one each week stays within the storage quota.
      - id: cache
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.CACHED }}
          key: ${{ inputs.cache }}-${{ steps.setup.outputs.go }}-${{ steps.setup.outputs.week }}-${{ hashFiles('**/go.sum') }}
          restore-keys: ${{ inputs.cache }}-${{ steps.setup.outputs.go }}-
      - run: make deps ${{ inputs.gate == 'ci-full' && 'FULL=1' || '' }}
      - run: make ${{ inputs.gate }} STAGES='${{ inputs.stages }}'
      - if: inputs.gate == 'ci' && github.ref == 'refs/heads/main' && steps.cache.outputs.cache-hit != 'true'
        uses: actions/cache/save@v4
        with:
          path: ${{ env.CACHED }}
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs of ${{ inputs.gate }} ${{ inputs.stages }}
          path: |
            tmp/gate
            tmp/histories
            **/testdata/fuzz
            **/testdata/rapid
