#!/bin/sh
# The `prepare` of package.json: makes `dist` wherever npm packs or links the project, so that an installation from git
# or from a folder has the command. npm also runs it at the end of `npm ci` in a clone, where it only provides the project's Node.
set -eu
# npm drops the optional package `node` if the registry lacks its version for this platform.
if [ -e node_modules/project-node ] && [ ! -e node_modules/node ]; then
  pinned=$(node --input-type=module -e '
    import { pinnedNode } from "./hack/launcher/downloads.js";
    try {
      console.log(pinnedNode("npm could not install the tested version of Node"));
    } catch (error) {
      console.error(error.message);
      process.exit(1);
    }')
  mkdir -p node_modules/node/bin node_modules/.bin
  cp "$pinned" node_modules/node/bin/node
  ln -sf ../node/bin/node node_modules/.bin/node
fi
[ ! -e node_modules/node/bin/node ] || sh hack/build/check-node.sh
[ -n "${npm_package_resolved:-}" ] || exit 0
# This is the nested installation of build dependencies during an installation from git.
[ -z "${_PACOTE_NO_PREPARE_:-}" ] || exit 0

# `npm install --global` of a git URL also runs the nested installation globally. That installs no build dependencies,
# and leaves a link to this clone where npm is about to unpack the package.
place=${npm_config_global_prefix:-}/lib/node_modules/easegress
if [ "${npm_config_global:-}" = true ] && [ -L "$place" ] && [ "$(readlink -f "$place")" = "$(pwd -P)" ]; then
  rm "$place"
  mkdir "$place"
fi
[ -e node_modules/esbuild ] || npm ci --no-global --include=dev --no-audit --no-fund

# npm 10 runs this script even if scripts are off, and then has installed no Node. The command builds itself instead.
node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' || exit 0
exec node hack/build/bundle.ts
