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
    timeout-minutes: 90
    # The tests use the packages of Debian 12, make network namespaces, and need ::1. This image has git for the checkout.
    container:
      image: buildpack-deps:bookworm-scm
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
    env: { EASEGRESS_CACHE: /var/cache/easegress }
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: /var/cache/easegress
          key: programs-${{ hashFiles('hack/cluster/**', 'hack/install/**') }}
      # The checkout belongs to the runner's user, so git would refuse it.
      - run: chown -R root:root . && hack/install/setup.sh
      - run: .ci/run
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26 }
      - run: npm ci && npm test
  webassembly:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - run: chown -R root:root . && hack/install/setup.sh && npm ci
      # quic.sh only removes the paths of crates that are already downloaded.
      - run: hack/build/quic.sh fetch --locked && hack/build/quic.sh && npx --no node hack/dev/wasm-samples.ts
      # Another version of Go would build other bytes, so this takes the one that the module's record names.
      - name: Rebuild the firewall's module
        run: |
          version=$(jq -r '.modules[] | select(.name == "stdlib") | .version' proxy/filters/waf/coraza/build.json)
          toolchain=$(GOTOOLCHAIN=$version go env GOROOT)
          PATH=$toolchain/bin:$PATH hack/build/coraza.sh
      - name: The committed modules are what their sources build
        run: git diff --exit-code --stat
