# The jobs divide the stages of make ci and make ci-full among them. tests/arch checks that none is left out.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { cache: core, stages: test test-long+differential sim+sim-members+mutants }
          - { cache: lint, stages: lint lint-shell chart bench-test race }
          - { cache: nodes, stages: process test-run compat }
          - { cache: clients, stages: lint-clients clients recipes fence }
    uses: ./.github/workflows/stages.yml
    with:
      gate: ci
      stages: ${{ matrix.stages }}
      cache: ${{ matrix.cache }}

  ci-full:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { cache: core, stages: test-long sim sim-members explore model round-trip server-tls }
          - { cache: core, stages: mutants }
          - { cache: core, stages: fuzz }
          - { cache: lint, stages: race race-sim vet-darwin }
          - { cache: nodes, stages: process renewals upgrades gray compare }
          - { cache: nodes, stages: compat compat-moving compat-lists compat-oncall }
          - { cache: nodes, stages: dashboards console packages }
          - { cache: clients, stages: clients-full }
          - { cache: clients, stages: recipes }
    uses: ./.github/workflows/stages.yml
    with:
      gate: ci-full
      stages: ${{ matrix.stages }}
      cache: ${{ matrix.cache }}

  # Unlike the gate's stage vuln-online, this fails if the database is unreachable.
  vuln:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # with its latest security fixes, as in the other jobs' image
          check-latest: true
      - run: make vuln

  # As on a newcomer's machine: only Go and make, without root or caches.
  first-run:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      # With CI set, a test that needs redis-server would fail instead of being skipped.
      - run: env -u CI make test
