name: Release
on:
  push: { tags: ['v*'] }
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/ci.yaml
  audit:
    uses: ./.github/workflows/audit.yaml
  release:
    needs: [ci, audit]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: { contents: write, packages: write, id-token: write, attestations: write }
    env:
      REGISTRY: ghcr.io
      # Nothing goes to npm until this variable of the repository names the package.
      NPM_PACKAGE: ${{ vars.NPM_PACKAGE }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with: { persist-credentials: false }
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: { node-version: 26 }
      - uses: docker/setup-qemu-action@c7c53464625b32c7a7e944ae62b3e17d2b600130 # v3.7.0
      - uses: docker/setup-buildx-action@8d2750c68a42422c14e847fe6c8ac0403b4cbd6f # v3.12.0
      - uses: docker/login-action@c94ce9fb468520275223c153574b00df6fe4bcc9 # v3.7.0
        with:
          registry: ${{ env.REGISTRY }}
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: npm ci
      - run: hack/release/package.sh "$GITHUB_REF_NAME" "$GITHUB_REPOSITORY" "$RUNNER_TEMP/release"
      - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-path: ${{ runner.temp }}/release/*.tgz
      - run: hack/release/publish.sh "$GITHUB_REF_NAME" "$GITHUB_REPOSITORY" "$RUNNER_TEMP/release"
        env:
          GH_TOKEN: ${{ github.token }}
