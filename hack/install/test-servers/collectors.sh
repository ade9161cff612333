#!/usr/bin/env bash
# Installs one collector of traces outside the tree and prints its path. Safe to run again.
#   otlp     the OTLP receiver of the OpenTelemetry Collector; Go builds it in about two minutes
#   zipkin   Zipkin's server, from Maven Central
#   jaeger   Jaeger, from conda-forge
set -euo pipefail

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}"
need() { command -v "$1" >/dev/null || { echo "$2 needs $1, which is not installed" >&2; exit 1; }; }

case "${1:-}" in
  otlp)
    cd "$(dirname "$0")/otlp-receiver"
    file="$cache/otlp-receiver-$(cat main.go go.mod | sha256sum | cut -c1-12)"
    if ! [ -x "$file" ]; then
      need go 'The OTLP receiver'
      CGO_ENABLED=0 go build -buildvcs=false -gcflags=all='-N -l' -ldflags='-s -w' -o "$file" . >&2
    fi
    ;;
  zipkin)
    version=3.5.1
    file="$cache/zipkin-server-$version-slim.jar"
    if ! [ -e "$file" ]; then
      need mvn Zipkin
      mvn -q -B dependency:copy "-Dartifact=io.zipkin:zipkin-server:$version:jar:slim" "-DoutputDirectory=$cache" >&2
    fi
    ;;
  jaeger)
    version=1.31.0
    file="$cache/jaeger-$version/bin/jaeger-all-in-one"
    if ! [ -x "$file" ]; then
      need micromamba Jaeger
      micromamba create -y -q -p "$cache/jaeger-$version" -c conda-forge --no-deps "jaeger-all-in-one=$version" >&2
    fi
    ;;
  *)
    echo 'usage: collectors.sh otlp|zipkin|jaeger' >&2
    exit 2
    ;;
esac
echo "$file"
