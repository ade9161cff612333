#!/usr/bin/env bash
# publish.sh TAG OWNER/REPOSITORY FOLDER: builds and pushes the image for both architectures, then publishes what package.sh
# wrote to FOLDER. The package only goes to npm if NPM_PACKAGE is set. DRY_RUN=1 prints the commands instead.
set -euo pipefail
[ $# -eq 3 ] || { echo 'publish.sh TAG OWNER/REPOSITORY FOLDER' >&2 && exit 2; }
tag=$1 repository=${2,,} out=$(realpath "$3") registry=${REGISTRY:-ghcr.io}
cd "$(dirname "$0")/../.."
run() { if [ -n "${DRY_RUN:-}" ]; then echo "$*"; else "$@"; fi; }

run docker buildx build --platform linux/amd64,linux/arm64 --sbom=true --provenance=mode=max \
  --label "org.opencontainers.image.source=https://github.com/$2" --label "org.opencontainers.image.version=${tag#v}" \
  -f hack/image/Dockerfile -t "$registry/$repository:${tag#v}" --push .
run helm push "$out/chart.tgz" "oci://$registry/${repository%%/*}/charts"
run gh release create "$tag" --repo "$2" --notes "$(sed -n "/^## ${tag#v}\$/,/^## /{/^## /!p}" CHANGELOG.md)" \
  "$out/package.tgz" "$out/package.spdx.json" "$out/chart.tgz"
[ -z "${NPM_PACKAGE:-}" ] || run npm publish "$out/package.tgz" --provenance --access public
