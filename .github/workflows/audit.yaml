name: Audit
on:
  schedule: [{ cron: '17 5 * * *' }]
  pull_request: { paths: [package-lock.json, '**/Cargo.lock', 'proxy/**/go.sum'] }
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26 }
      - run: npm ci
      # This also fails if Node or the firewall's rules and engine lack a security fix, or if a check gets no answer.
      - run: npm run audit
        env: { GITHUB_TOKEN: '${{ github.token }}' }
  crates:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - run: cargo install --locked cargo-audit && cargo audit --file proxy/features/http3/quic/Cargo.lock
  go-modules:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      # The committed module is audited, with the version of Go that built it.
      - name: Audit the firewall's module
        working-directory: proxy/filters/waf/coraza
        run: |
          GOTOOLCHAIN=$(jq -r '.modules[] | select(.name == "stdlib") | .version' build.json)
          export GOTOOLCHAIN GOBIN=$RUNNER_TEMP
          go install golang.org/x/vuln/cmd/govulncheck@v1.1.4
          GOOS=wasip1 GOARCH=wasm "$RUNNER_TEMP/govulncheck" ./...
  system-libraries:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      # The image copies the libraries that Node links to from its base image.
      - name: Look for security updates that the base image lacks
        run: |
          base=$(sed -n 's/^ARG NODE=//p' hack/image/Dockerfile)
          updates=$(docker run --rm "$base" sh -c 'apt-get update -qq --error-on=any && apt list --upgradable')
          if grep -E '^(libc6|libstdc\+\+6|libgcc-s1|libatomic1)/[^ ]*-security' <<<"$updates"; then exit 1; fi
