# This workflow publishes a release when a tag is pushed, but only if every other job has passed.
# When it is started manually, it does everything except publishing. The logic is in
# scripts/release/, and docs/internals/releasing.md has the owner's steps.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  scheduled:
    uses: ./.github/workflows/scheduled.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      # The package has a code cache for the Node that builds it. On others, tsctl makes one.
      - uses: ./.github/actions/setup-node
        with: { node-version: 20, check-latest: true }
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - name: Install codesign
        run: |
          .ci/install-codesign "$RUNNER_TEMP/codesign"
          echo "$RUNNER_TEMP/codesign" >> "$GITHUB_PATH"
      - run: node scripts/release/main.mjs build
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with: { name: files, path: release, compression-level: 0, if-no-files-found: error }

  test:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { subject: package, runner: ubuntu-24.04 }
          - { subject: executable-package, runner: ubuntu-24.04 }
          - { subject: linux-x64, runner: ubuntu-24.04 }
          - { subject: linux-x64-bytecode, runner: ubuntu-24.04 }
          - { subject: linux-arm64, runner: ubuntu-24.04-arm }
          - { subject: linux-x64-musl, runner: ubuntu-24.04 }
          - { subject: linux-arm64-musl, runner: ubuntu-24.04-arm }
          - { subject: darwin-x64, runner: macos-15-intel }
          - { subject: darwin-arm64, runner: macos-15 }
          - { subject: windows-x64, runner: windows-2025 }
          - { subject: windows-arm64, runner: windows-11-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: files, path: release }
      - if: ${{ !endsWith(matrix.subject, '-musl') }}
        run: node scripts/release/main.mjs test ${{ matrix.subject }}
      # Actions cannot run in an Alpine container on Arm, so only this step runs in one.
      - if: ${{ endsWith(matrix.subject, '-musl') }}
        run: >-
          docker run --rm --init --volume "$PWD:/tsctl:ro" --workdir /tsctl node:24-alpine
          node scripts/release/main.mjs test ${{ matrix.subject }}

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - run: node scripts/release/main.mjs image
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: image-${{ runner.arch }}
          path: release
          if-no-files-found: error

  # The executables that are compiled ahead of time pass all tests of the program.
  suite:
    needs: [build, image]
    strategy:
      fail-fast: false
      matrix:
        subject: [archive, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: { go-version: stable, cache: false }
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { path: release, merge-multiple: true }
      - name: Give the checkout and the home folder to the container's user
        run: chown -R root:root . "$HOME"
      - run: .ci/install-programs
      - run: node scripts/release/main.mjs suite ${{ matrix.subject }}
        env: { INTEROP: required }

  publish:
    if: github.event_name == 'push'
    needs: [ci, scheduled, build, test, image, suite]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { path: release, merge-multiple: true }
      - uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with: { subject-checksums: release/assets/SHA256SUMS }
      # npm comes first, because only it can refuse this workflow, which must be a trusted publisher.
      - run: node scripts/release/main.mjs publish package
        env:
          NPM_CONFIG_PROVENANCE: "true"
      - id: image
        run: node scripts/release/main.mjs publish image
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
          create-storage-record: false
      - run: node scripts/release/main.mjs publish github
        env:
          GH_TOKEN: ${{ github.token }}
      # This package comes last, so that its failure blocks nothing else.
      - run: node scripts/release/main.mjs publish executable-package
        env:
          NPM_CONFIG_PROVENANCE: "true"
