# shellcheck shell=bash
# Sourced by the scripts that build a conformance suite.
#
# build_suite NAME COMMAND: runs `COMMAND FOLDER` unless the suite is in the cache, and prints its folder there. That folder
# is named after go.sum in the current directory, which fixes every source.

# Without inlining the compiler needs less time.
# shellcheck disable=SC2034 -- for COMMAND
flags=(-gcflags 'all=-l -dwarf=false' -ldflags '-s -w')

build_suite() {
  local cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/$1" suite
  suite="$cache/$(sha256sum go.sum | cut -c1-12)"
  mkdir -p "$cache"
  exec 9>"$cache/lock"
  flock 9
  if ! [ -d "$suite" ]; then
    export CGO_ENABLED=0 GOFLAGS=-trimpath GOTOOLCHAIN=local
    rm -rf "$cache/new" && mkdir "$cache/new"
    "$2" "$cache/new" >&2
    # Moved into place whole, so that an interrupted build leaves nothing that looks complete.
    mv "$cache/new" "$suite"
  fi
  echo "$suite"
}
