#!/usr/bin/env bash
# Installs Apache Kafka outside the tree, and prints the folder that has its jars. Safe to run again.
set -euo pipefail

version=4.1.1
exec "$(dirname "$0")/maven-jars.sh" "kafka-$version" "org.apache.kafka:kafka_2.13:$version" org.slf4j:slf4j-simple:1.7.36
