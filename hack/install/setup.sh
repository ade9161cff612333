#!/usr/bin/env bash
# Prepares a bare Debian 12 for `.ci/run`, as root: Debian's packages, micromamba, and Go, Java, Node and Python, which
# are linked into /usr/local/bin. The tests install everything else themselves. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/apt.sh"
grep -qx VERSION_CODENAME=bookworm /etc/os-release && [ "$(id -u)" -eq 0 ] ||
  { echo 'setup.sh: this needs Debian 12 and root; elsewhere, use the container debian:12' >&2 && exit 1; }

apt_install --no-install-recommends build-essential bzip2 ca-certificates curl git iproute2 jq libatomic1 netbase \
  openssl procps unzip xz-utils

if ! command -v micromamba >/dev/null; then
  platform=linux-$(uname -m | sed s/x86_64/64/)
  case $platform in
    linux-64) sha256=9496f94a8b78c536573c93d946ec9bba74bd9ff79ee55aaa4b546e30db8f511b ;;
    linux-aarch64) sha256=0289350c2c89f7410554041e25b444cce30df326b227e70ead3e4a1e0b316286 ;;
    *) echo "setup.sh: there is no checksum of micromamba for $platform; install it first" >&2 && exit 1 ;;
  esac
  download=$(mktemp)
  trap 'rm -f "$download"' EXIT
  curl -fsSL -o "$download" \
    "https://github.com/mamba-org/micromamba-releases/releases/download/2.3.3-0/micromamba-$platform"
  sha256sum --check --status <<<"$sha256  $download" ||
    { echo "setup.sh: the download of micromamba does not have the checksum $sha256" >&2 && exit 1; }
  install -m 755 "$download" /usr/local/bin/micromamba
fi

# provide PACKAGE PROGRAM …
provide() {
  local prefix=/opt/easegress/${1%=*}
  [ -d "$prefix/bin" ] || micromamba create -y -q -p "$prefix" -c conda-forge "$1"
  for program in "${@:2}"; do ln -sf "$prefix/bin/$program" /usr/local/bin/; done
}
if ! go version 2>/dev/null | grep -qE 'go1\.(2[7-9]|[3-9][0-9])'; then
  # Any recent Go can download another release as a module.
  provide go-nocgo go
  ln -sf "$(GOMODCACHE=/opt/easegress/go GOTOOLCHAIN=go1.27.5 /usr/local/bin/go env GOROOT)/bin/go" /usr/local/bin/
fi
javac -version 2>/dev/null | grep -qE 'javac (2[5-9]|[3-9][0-9])' || provide openjdk=25 java javac
command -v mvn >/dev/null || provide maven mvn
node -v 2>/dev/null | grep -qE '^v(2[6-9]|[3-9][0-9])' || provide nodejs=26 node npm npx
python3 -V 2>/dev/null | grep -qE ' 3\.(1[5-9]|[2-9][0-9])' || provide python=3.15 python3 pip
