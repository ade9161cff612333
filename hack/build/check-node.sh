#!/bin/sh
# check-node.sh [--required]: checks the project's Node against its digest in hack/launcher/node-pins.json, which
# `npm run update-node` writes. The package `node` downloads that program in its install script, so package-lock.json
# does not cover it. A platform without a digest of the installed version passes with a warning, unless `--required` is
# given.
set -eu
root=$(dirname "$0")/../..
version=$(sed -n 's/^ *"node": "\([0-9.]*\)"$/\1/p' "$root/hack/build/project-node/package.json")
pins=$(grep -F "\"version\":\"$version\"" "$root/hack/launcher/node-pins.json" || true)

found=$(if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi <"$root/node_modules/node/bin/node")
found=${found%% *}
# Under Rosetta, npm installs the program of another architecture than `uname` reports, and a platform without the tested
# version gets an earlier one. So every pinned digest passes.
if grep -qF "\"sha256\":\"$found\"" "$root/hack/launcher/node-pins.json"; then exit 0; fi

platform=$(uname -sm | tr 'A-Z ' 'a-z-' | sed 's/x86_64/x64/; s/aarch64/arm64/')
case $pins in
  *"\"$platform\":"*)
    echo "check-node.sh: node_modules/node/bin/node has the digest $found, which is not that of Node $version; do not run it, and check your npm registry" >&2
    exit 1
    ;;
esac
echo "check-node.sh: there is no digest of Node $version for $platform, so the program is not checked" >&2
[ "${1:-}" != --required ]
