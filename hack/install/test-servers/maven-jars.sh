#!/usr/bin/env bash
# maven-jars.sh NAME GROUP:ARTIFACT:VERSION…
# Installs artifacts of Maven Central with their dependencies outside the tree, and prints their folder. Safe to run again.
set -euo pipefail

name=$1
shift
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/$name"
if ! [ -e "$cache/complete" ]; then
  for command in java mvn; do
    command -v "$command" >/dev/null || { echo "$name needs $command, which is not installed" >&2; exit 1; }
  done
  mkdir -p "$cache"
  {
    echo "<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>$name</artifactId>"
    echo '<version>1</version><dependencies>'
    for artifact in "$@"; do
      IFS=: read -r group id version <<<"$artifact"
      echo "<dependency><groupId>$group</groupId><artifactId>$id</artifactId><version>$version</version></dependency>"
    done
    echo '</dependencies></project>'
  } >"$cache/pom.xml"
  mvn -q -B -f "$cache/pom.xml" dependency:copy-dependencies -DoutputDirectory="$cache/jars" >&2
  touch "$cache/complete"
fi
echo "$cache/jars"
