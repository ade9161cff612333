#!/usr/bin/env bash
# image.sh ARCHIVE NAME:TAG [DIST]: builds the image without a builder or daemon, as an archive for `ctr images import`
# or `docker load`. It has the same contents as hack/image/Dockerfile, with the project's Node, for this machine's
# architecture. DIST is the bundle, by default `dist`. The build is reproducible.
# WITH_OPA=PATH adds that statically linked `opa` program, as the target `with-opa` of the Dockerfile does.
set -euo pipefail
[ $# -ge 2 ] || { echo 'image.sh ARCHIVE NAME:TAG [DIST]' >&2 && exit 2; }
here=$(cd "$(dirname "$0")" && pwd)
dist=${3:-$here/../../dist}
[ -f "$dist/easegress.js" ] || { echo "image.sh: $dist has no easegress.js; run npm run build" >&2 && exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
bash "$here/root.sh" "$work/root" "$here/../../node_modules/node/bin/node" "$dist"
[ -z "${WITH_OPA:-}" ] || install -m 0755 "$WITH_OPA" "$work/root/usr/bin/opa"
bash "$here/archive.sh" "$1" "$2" "$work/root" '{
  "User": "65532:65532",
  "WorkingDir": "/var/lib/easegress",
  "Env": ["PATH=/usr/bin", "NODE_ENV=production", "MALLOC_ARENA_MAX=2"],
  "Entrypoint": ["/usr/bin/easegress"],
  "Labels": { "org.opencontainers.image.title": "easegress", "org.opencontainers.image.licenses": "Apache-2.0" }
}'
