#!/usr/bin/env bash
# Installs Apache ZooKeeper outside the tree and prints its class path. Safe to run again. It comes in Debian's packages,
# which are unpacked and not installed.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/zookeeper"
packages="libzookeeper-java libcommons-cli-java libcommons-io-java libdropwizard-metrics-java libnetty-java
  libjctools-java libslf4j-java libsnappy-java"
command -v java >/dev/null || { echo 'ZooKeeper needs java, which is not installed' >&2; exit 1; }
if ! [ -e "$cache/complete" ]; then
  # shellcheck disable=SC2086 -- a list
  apt_unpack "$cache/unpacked" $packages
  cd "$cache"
  touch complete
fi
jars=("$cache"/unpacked/usr/share/java/{zookeeper,zookeeper-jute,commons-cli,commons-io,metrics-core,jctools-core,snappy-java}.jar)
jars+=("$cache"/unpacked/usr/share/java/{slf4j-{api,simple},netty-{buffer,codec,common,handler,resolver,transport}}.jar)
jars+=("$cache"/unpacked/usr/share/java/netty-transport-{native-epoll,native-unix-common}.jar)
(IFS=:; echo "${jars[*]}")
