name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      tier:
        description: '"all" runs everything with new seeds; the default is the first tier'
        type: string

permissions:
  contents: read

jobs:
  stage:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.tier == 'all' && 360 || 90 }}
    strategy:
      fail-fast: ${{ inputs.tier != 'all' }}
      matrix:
        # The tiers of .ci/stages.mk
        stage: >-
          ${{ fromJSON(inputs.tier == 'all'
          && '["source", "test", "rest", "long", "kubernetes", "browser", "race", "user", "fuzz", "faults", "mutants", "arm64"]'
          || '["source", "test", "rest", "tour", "race-core"]') }}
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --volume /dev:/dev # tests create namespaces, loop devices and mounts
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build the latest release
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory '*'
      - uses: actions/cache@v6
        with:
          path: ~/.cache/eider # the latest release and tools
          key: ${{ matrix.stage }}-${{ hashFiles('store/record/releases.go', '**/*.mk') }}
      # With cgroup v2, podman can create groups only below one without processes.
      - name: Leave the root cgroup
        run: |
          [ -e /sys/fs/cgroup/cgroup.controllers ] || exit 0
          mkdir -p /sys/fs/cgroup/init
          xargs -r -n 1 < /sys/fs/cgroup/cgroup.procs > /sys/fs/cgroup/init/cgroup.procs || true # some have exited
          sed 's/[^ ][^ ]*/+&/g' /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control
      - run: .ci/run ${{ inputs.tier }} install ${{ matrix.stage }}
      - uses: actions/upload-artifact@v7
        with:
          name: results-${{ matrix.stage }}
          path: bin/results.json
          if-no-files-found: ignore

  # One stage skips what another runs, so only all results together show which tests never ran.
  skips:
    needs: stage
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container:
      image: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: results-*
          path: bin/results
      - run: git config --global --add safe.directory '*'
      - run: cat bin/results/*/results.json > bin/results.json
      - run: make skips RESULTS=bin/results.json

  # It needs the vulnerability database, so .ci/run omits it.
  vuln:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container:
      image: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: make vuln
