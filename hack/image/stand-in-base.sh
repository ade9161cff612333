#!/usr/bin/env bash
# stand-in-base.sh FOLDER: writes a stand-in for the Dockerfile's base image, made of this machine's programs, for tests
# where no registry of images is reachable. Builds on it need PATH=/usr/bin, HOME=/root and NODE_EXTRA_CA_CERTS=/etc/ca.pem.
set -euo pipefail
[ $# -eq 1 ] || { echo 'stand-in-base.sh FOLDER' >&2 && exit 2; }
root=$(realpath -m "$1")
cd "$(dirname "$0")/../.."

mkdir -p "$root"/{usr/{bin,lib,lib64},var/lib/dpkg,etc,tmp,root}
for folder in bin lib lib64; do ln -s "usr/$folder" "$root/$folder"; done
node=$(readlink -f node_modules/node/bin/node)
cp "$node" "$root/usr/bin/node"
for name in sh bash env ldd grep cp mkdir chmod chown id dirname readlink sed sort dpkg-query uname sha256sum; do cp -L "/usr/bin/$name" "$root/usr/bin/"; done
{ ldd "$root"/usr/bin/* 2>/dev/null || true; } | grep -oE '[[:space:]]/[^ ]+' | sort -u | xargs cp -L --parents -t "$root"
cp -r /var/lib/dpkg/{status,info} "$root/var/lib/dpkg/"
cp -L --parents /etc/{os-release,debian_version,ld.so.cache} /usr/share/{common-licenses/*,doc/lib{c6,gcc-s1,stdc++6,atomic1}/copyright} "$root"
cp "$(hack/image/node-license.sh "$node")" "$root/usr/LICENSE"
cp -r "$(dirname "$(readlink -f "$(command -v npm)")")/.." "$root/usr/lib/npm"
ln -s ../lib/npm/bin/npm-cli.js "$root/usr/bin/npm"
# So that npm in the build reaches the same registry.
npm config get registry | sed 's/^/registry=/' >"$root/root/.npmrc"
cp -L "${NODE_EXTRA_CA_CERTS:-/dev/null}" "$root/etc/ca.pem"
