#!/usr/bin/env bash
# Compiles one Java file against the jars of the pom.xml beside it, and prints its class path. A complete build is reused.
#
#   build-java.sh CACHE_FOLDER JAVA_FILE [MAVEN_OPTION...]
set -euo pipefail

cache=$1
file=$2
shift 2
if ! [ -e "$cache/complete" ]; then
  for command in javac mvn; do
    command -v "$command" >/dev/null || { echo "Spring needs $command, which is not installed" >&2; exit 1; }
  done
  mkdir -p "$cache"
  cp "$(dirname "$file")/pom.xml" "$cache/pom.xml"
  MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC" \
    mvn -q -B -f "$cache/pom.xml" "$@" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$cache/jars" >&2
  javac -J-XX:TieredStopAtLevel=1 --release 25 -proc:none -parameters -cp "$cache/jars/*" -d "$cache/classes" "$file" >&2
  touch "$cache/complete"
fi
echo "$cache/classes:$cache/jars/*"
