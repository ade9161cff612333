#!/usr/bin/env bash
# Installs promtool, which lints metrics, outside the tree and prints its command. Safe to run again.
set -euo pipefail

promtool="$(bash "$(dirname "$0")/../test-servers/prometheus.sh")/promtool"
"$promtool" --version >/dev/null
echo "$promtool"
