#!/usr/bin/env bash
# namespaces.sh COMMAND …: runs a command in new network, mount and process namespaces, in which a node can start. No
# process, and nothing written to /run or /var, outlives the run. Parallel runs can use the same addresses. It needs
# root, as the kubelet does. The node is 10.10.0.1, its Pods are in 10.244.0.0/24, and load balancers get local
# addresses in 10.10.1.0/24. With EASEGRESS_IPV6=1 these are fd00:10::1, fd00:244::/64 and fd00:11::/112.
set -euo pipefail
[ "$(id -u)" -eq 0 ] || { echo 'namespaces.sh: a node needs root; give the KUBECONFIG of a cluster instead' >&2 && exit 1; }

groups="easegress-$$"
inside='
PATH="$PATH:/usr/sbin:/sbin"
mount --make-rshared /
mount -t tmpfs tmpfs /run
mkdir -p /run/netns /run/tmp /run/var/changed /run/var/work
chmod 1777 /run/tmp
# Read as it is, and written beside.
mount -t overlay overlay -o lowerdir=/var,upperdir=/run/var/changed,workdir=/run/var/work /var
ip link set lo up
ip route add local 10.10.1.0/24 dev lo
ip link add node0 type bridge
ip addr add 10.10.0.1/24 dev node0
ip link set node0 up
ip route add default dev node0
sysctl -qw net.ipv4.ip_forward=1
export TMPDIR=/run/tmp EASEGRESS_NODE_ADDRESS=10.10.0.1 EASEGRESS_NODE_GROUPS="$1"
if [ -n "${EASEGRESS_IPV6:-}" ]; then
  sysctl -qw net.ipv6.conf.all.forwarding=1
  ip route add local fd00:11::/112 dev lo
  ip addr add fd00:10::1/64 dev node0 nodad
  ip -6 route add default dev node0
  EASEGRESS_NODE_ADDRESS=fd00:10::1
fi
shift
# Not as the last command, which bash would become: the first process of a namespace waits for orphans.
"$@"
exit 0
'
# Groups of processes outlive all of it; these are empty by then.
trap 'find /sys/fs/cgroup -depth -type d -path "*/$groups*" -exec rmdir {} + 2>/dev/null || true' EXIT
unshare --net --mount --pid --fork --kill-child=KILL --mount-proc --propagation private \
  bash -c "set -e; $inside" bash "$groups" "$@"
