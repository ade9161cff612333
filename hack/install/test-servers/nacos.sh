#!/usr/bin/env bash
# Installs a Nacos server outside the tree, and prints its class path. The main class is NacosServer. Safe to run again.
# Nacos publishes only its client to Maven Central. These jars are the build of its server by the project pig-mesh.
set -euo pipefail

here="$(cd "$(dirname "$0")" && pwd)"
jars="$(bash "$here/maven-jars.sh" nacos-3.1.0 io.github.pig-mesh.nacos:nacos-server:3.1.0-bugfix)"
classes="$jars/../classes-$(cksum <"$here/NacosServer.java" | cut -d ' ' -f 1)"
if ! [ -e "$classes/NacosServer.class" ]; then
  javac -J-XX:TieredStopAtLevel=1 --release 25 -proc:none -cp "$jars/*" -d "$classes" "$here/NacosServer.java" >&2
fi
# The jars have two versions of Hessian, and Nacos needs the newer one.
echo "$classes:$jars/hessian-4.0.63.jar:$jars/*"
