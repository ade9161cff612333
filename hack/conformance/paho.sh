#!/usr/bin/env bash
# Installs Eclipse Paho's Java clients for MQTT 3.1.1 and 5 outside the tree, from Maven Central; prints the folder that
# has their jars. Safe to run again.
set -euo pipefail

version=1.2.5
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/paho-$version"
if ! [ -e "$cache/complete" ]; then
  for command in javac mvn; do
    command -v "$command" >/dev/null || { echo "Paho needs $command, which is not installed" >&2; exit 1; }
  done
  mkdir -p "$cache"
  cat >"$cache/pom.xml" <<POM
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>test</groupId>
  <artifactId>paho</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.eclipse.paho</groupId><artifactId>org.eclipse.paho.client.mqttv3</artifactId><version>$version</version></dependency>
    <dependency><groupId>org.eclipse.paho</groupId><artifactId>org.eclipse.paho.mqttv5.client</artifactId><version>$version</version></dependency>
  </dependencies>
</project>
POM
  mvn -q -B -f "$cache/pom.xml" dependency:copy-dependencies -DoutputDirectory="$cache/jars" >&2
  touch "$cache/complete"
fi
echo "$cache/jars"
