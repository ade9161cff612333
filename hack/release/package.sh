#!/usr/bin/env bash
# package.sh TAG OWNER/REPOSITORY FOLDER: writes the npm package, its SBOM and the chart of the committed tree to FOLDER.
# They name that repository on GitHub and its image. NPM_PACKAGE names the package; without it, npm refuses to publish it.
set -euo pipefail
[ $# -eq 3 ] || { echo 'package.sh TAG OWNER/REPOSITORY FOLDER' >&2 && exit 2; }
tag=$1 repository=$2 out=$(realpath -m "$3")
root=$(cd "$(dirname "$0")/../.." && pwd)
PATH=$root/node_modules/.bin:$PATH
version=$(node -p "require('$root/package.json').version")
[ "$tag" = "v$version" ] || { echo "package.sh: the tag is $tag, but the version is $version; run hack/release/version.ts" >&2 && exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"
git -C "$root" archive HEAD | tar -x -C "$work"
cd "$work"
ln -s "$root/node_modules" node_modules

home=https://github.com/$repository
npm pkg set homepage="$home" bugs.url="$home/issues" repository.type=git repository.url="git+$home.git"
if [ -n "${NPM_PACKAGE:-}" ]; then
  npm pkg set name="$NPM_PACKAGE"
  npm pkg delete private
fi
printf 'home: %s\nsources: [%s]\n' "$home" "$home" >>charts/easegress/Chart.yaml
sed -i "0,/^  registry: ''/s||  registry: ${REGISTRY:-ghcr.io}|; 0,/^  repository: easegress/s||  repository: ${repository,,}|" charts/easegress/values.yaml
sed -i "s|manualUrl: ''|manualUrl: $home/blob/$tag/docs|" charts/easegress/values.yaml

mv "$(npm pack --silent | tail -n 1)" "$out/package.tgz"
node hack/image/sbom.ts package-lock.json dist/packages.json </dev/null >"$out/package.spdx.json"
helm package charts/easegress >/dev/null
mv "easegress-$version.tgz" "$out/chart.tgz"
