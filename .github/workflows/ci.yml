name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  stage:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [source, test, rest, long, browser, race, user, fuzz]
    container:
      image: golang:1.26-bookworm
      options: --privileged --init # tests create namespaces and mounts
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build the earlier releases
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory '*'
      - run: .ci/run install ${{ matrix.stage }}

  # It needs the vulnerability database, so .ci/run omits it.
  vuln:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    container:
      image: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: make vuln
