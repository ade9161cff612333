# shellcheck shell=bash
# Sourced by the scripts that use Debian's packages. Tests call them at the same time, and apt-get fails if it finds a lock.

apt_update() { flock /var/lib/apt/lists apt-get update -qq >&2; }

apt_install() {
  apt_update
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o DPkg::Lock::Timeout=600 "$@" >&2
}
