#!/usr/bin/env bash
# Installs Eclipse Paho's Java clients for MQTT 3.1.1 and 5 outside the tree, and prints the folder that has their jars.
# Safe to run again.
set -euo pipefail

command -v javac >/dev/null || { echo 'Paho needs javac, which is not installed' >&2; exit 1; }
version=1.2.5
exec "$(dirname "$0")/../test-servers/maven-jars.sh" "paho-$version" \
  org.eclipse.paho:org.eclipse.paho.{client.mqttv3,mqttv5.client}:"$version"
