# This workflow checks every change, and release.yml calls it for a tag. Node 20.19 is the oldest
# version that builds tsctl, and 20.5 is the oldest that runs it.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        node: ["20.19.0", "26"]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The suite needs Debian 12's etcd 3.4, and mounts file systems. The init process reaps the
    # processes that tests leave without a parent.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with:
          node-version: ${{ matrix.node }}
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: { go-version: stable, cache: false }
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - name: Give the checkout and the home folder to the container's user
        run: chown -R root:root . "$HOME"
      - run: .ci/run

  systems:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, macos-15, windows-2025]
        node:
          - { build: "20.19.0", run: "20.5.0" }
          - { build: "26", run: "26" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with:
          node-version: ${{ matrix.node.build }}
      - run: npm ci
      - run: npm start
      - if: runner.os != 'Windows'
        run: npm test
      - if: runner.os == 'Windows'
        run: npx vitest run --mode quick
        env: { USING: nothing }
      # The pinned npm does not support Node 20.5, and the smoke test installs nothing.
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: ${{ matrix.node.run }}
      - run: node scripts/check/smoke-test.mjs

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - run: npm ci --ignore-scripts
      - run: npm run check:audit
