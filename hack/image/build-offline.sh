#!/usr/bin/env bash
# build-offline.sh ARCHIVE: builds the Dockerfile with buildah, as root, where no registry of images is reachable. The base
# image is made of this machine's programs, so the result can be compared with that of image.sh.
set -euo pipefail
[ $# -eq 1 ] || { echo 'build-offline.sh ARCHIVE' >&2 && exit 2; }
archive=$(realpath -m "$1")
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
buildah() { command buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

base=$(buildah from scratch)
root=$(buildah mount "$base")
hack/image/stand-in-base.sh "$root"
buildah config --env PATH=/usr/bin --env HOME=/root --env NODE_EXTRA_CA_CERTS=/etc/ca.pem "$base"
buildah commit -q "$base" base >/dev/null

buildah build -q --isolation chroot --network host --pull-never --build-arg NODE=localhost/base --target gateway \
  --ignorefile hack/image/Dockerfile.dockerignore -f hack/image/Dockerfile -t easegress . >&2
# buildah refuses to replace an archive.
rm -f "$archive"
buildah push -q easegress "docker-archive:$archive:easegress:built"
