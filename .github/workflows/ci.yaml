name: CI
on:
  push: { branches: [main] }
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - uses: actions/cache@v4
        with:
          path: /tmp/easegress-cache
          key: programs-${{ hashFiles('hack/cluster/**', 'hack/install/**') }}
      # The tests install the Debian packages that they lack.
      - run: sudo env "PATH=$PATH" EASEGRESS_CACHE=/tmp/easegress-cache .ci/run
  crates:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      # `npm audit` does not see the crates in the QUIC module.
      - run: cargo install --locked cargo-audit && cargo audit --file proxy/features/http3/quic/Cargo.lock
