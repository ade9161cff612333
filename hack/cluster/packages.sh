#!/usr/bin/env bash
# Installs what a node needs from Debian: containerd with runc, the CNI plugins, iptables for kube-proxy, and a static
# busybox, which is all that the image of a Pod's sandbox holds. Safe to run again; nothing is started.
set -euo pipefail
. "$(dirname "$0")/../install/apt.sh"
PATH="$PATH:/usr/sbin:/sbin"

missing=()
need() { [ -x "$(command -v "$1")" ] || missing+=("$2"); }
need containerd containerd
need runc runc
need /usr/lib/cni/bridge containernetworking-plugins
need iptables iptables
need ip iproute2
[ -e /usr/share/doc/busybox-static ] || missing+=(busybox-static)
[ ${#missing[@]} -eq 0 ] && exit 0

# A service that its package would start has no business on this machine: nodes have their own.
export RUNLEVEL=1
apt_install --no-install-recommends "${missing[@]}"
