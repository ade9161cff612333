# shellcheck shell=bash
# Sourced by the scripts that use Debian's packages. Tests call them at the same time, and apt-get fails if it finds a lock.

apt_update() { flock /var/lib/apt/lists apt-get update -qq >&2; }

apt_install() {
  apt_update
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o DPkg::Lock::Timeout=600 "$@" >&2
}

# apt_unpack FOLDER PACKAGE …: extracts packages into FOLDER without installing them, which would start their servers.
apt_unpack() (
  command -v apt-get >/dev/null || { echo "$2 is installed from a Debian package, but apt-get is missing" >&2; exit 1; }
  mkdir -p "$1"
  cd "$1"
  shift
  download() { apt-get -qq -o APT::Sandbox::User=root download "$@" >&2; }
  download "$@" 2>/dev/null || { apt_update; download "$@"; }
  for package in *.deb; do dpkg-deb -x "$package" .; done
  rm ./*.deb
)
