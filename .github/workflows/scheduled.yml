# This workflow runs the checks that take too long for every change: each step of
# `npm run test:scheduled` in a job of its own. The log of a job names its seed. release.yml calls it
# for a tag.
name: Scheduled

on:
  schedule:
    - cron: "23 3 * * 1"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  step:
    strategy:
      fail-fast: false
      matrix:
        step:
          - suite
          - etcd-3.5
          - etcd-3.6
          - etcd-3.7
          - executable-hardened
          - executable-bytecode
          - executable
          - kine
          - drills
          - simulations
          - secrets
          - install
          - wine
          - bare-machine
          - chaos
          - go-client
          - diagnosis
          - limits
          - last-release
          - kubernetes
          - benchmark
    runs-on: ubuntu-24.04
    # This is GitHub's maximum. docs/internals/scripts.md has the duration of each step.
    timeout-minutes: 360
    # The drills mount file systems. The init process reaps the processes that tests leave without a
    # parent.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        # Some steps build the last release from the history.
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: { go-version: stable, cache: false }
      - name: Give the checkout and the home folder to the container's user
        run: chown -R root:root . "$HOME"
      # The image's policy-rc.d keeps these packages from starting their services.
      - name: Install the programs that the steps use
        run: |
          apt-get update -qq
          apt-get install -y -qq busybox-static chromium haproxy hyperfine iproute2 nginx procps strace tmux
        env: { DEBIAN_FRONTEND: noninteractive }
      - if: matrix.step == 'wine'
        name: Install Wine, and let the step fail instead of being skipped without it
        run: |
          apt-get install -y -qq wine wine64 binutils-mingw-w64-x86-64
          echo INTEROP=required >> "$GITHUB_ENV"
        env: { DEBIAN_FRONTEND: noninteractive }
      - if: >-
          startsWith(matrix.step, 'executable') ||
          contains(fromJSON('["suite", "install", "wine", "kubernetes"]'), matrix.step)
        uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: { init-shell: none }
      - if: startsWith(matrix.step, 'executable') || contains(fromJSON('["suite", "install"]'), matrix.step)
        name: Install the programs of CI, and let no test be skipped for lack of one
        run: |
          .ci/install-programs
          echo INTEROP=required >> "$GITHUB_ENV"
      - run: npm run test:scheduled -- "$STEP"
        env:
          STEP: ${{ matrix.step }}

  # This step runs on the runner itself, which has Docker and Compose. The engine could not mount the
  # folders of a job's container.
  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/setup-node
        with: { node-version: 24 }
      - run: npm run test:scheduled -- containers
        env: { INTEROP: required }
