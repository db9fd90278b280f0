name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/ci.yml
    with:
      tier: all

  # Both images have the newest patch release of Go, but different versions of everything else.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      matrix:
        system: [bookworm, trixie]
    container:
      image: golang:1.27-${{ matrix.system }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: make release-tag TAG="$GITHUB_REF_NAME"
      - run: make vuln release-tools
      - run: make release REPORT=0 VERSION="$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.system }}
          path: |
            dist/eider*
            dist/SHA256SUMS
          if-no-files-found: error

  publish:
    needs: [tests, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
      attestations: write
      id-token: write
    env:
      REGISTRY: ${{ vars.REGISTRY }}
      REPOSITORY: ${{ github.repository }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: bookworm
          path: dist
      - uses: actions/download-artifact@v8
        with:
          name: trixie
          path: bin/other
      - run: make release-compare OTHER=bin/other
      # For a private repository, GitHub has attestations only in its Enterprise plan.
      - uses: actions/attest-build-provenance@v4
        if: ${{ !github.event.repository.private }}
        with:
          subject-checksums: dist/SHA256SUMS

      - name: Push the image and the chart
        id: push
        if: env.REGISTRY != ''
        env:
          TOKEN: ${{ github.token }}
        run: |
          echo "$TOKEN" | docker login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY"
          make publish-registry VERSION="$GITHUB_REF_NAME"
          cat dist/pushed >> "$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@v4
        if: env.REGISTRY != '' && !github.event.repository.private
        with:
          subject-name: ${{ steps.push.outputs.image }}
          subject-digest: ${{ steps.push.outputs.image_digest }}
          push-to-registry: true
      - uses: actions/attest-build-provenance@v4
        if: env.REGISTRY != '' && !github.event.repository.private
        with:
          subject-name: ${{ steps.push.outputs.chart }}
          subject-digest: ${{ steps.push.outputs.chart_digest }}
          push-to-registry: true

      # This step is the last, since it announces the release, and cannot be repeated.
      - run: make publish VERSION="$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
