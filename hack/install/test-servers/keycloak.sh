#!/usr/bin/env bash
# Installs Keycloak from Maven Central outside the tree and prints its folder. Safe to run again.
set -euo pipefail

version=26.7.3
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/keycloak-$version"
if ! [ -e "$cache/complete" ]; then
  mkdir -p "$cache" && cd "$cache"
  mvn -q -B dependency:copy -Dartifact="org.keycloak:keycloak-quarkus-dist:$version:tar.gz" -DoutputDirectory=. >&2
  tar -xzf "keycloak-quarkus-dist-$version.tar.gz" --strip-components=1
  rm "keycloak-quarkus-dist-$version.tar.gz"
  bin/kc.sh build --db=dev-mem >&2
  touch complete
fi
echo "$cache"
