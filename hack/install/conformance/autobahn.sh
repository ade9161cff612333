#!/usr/bin/env bash
# Installs the Autobahn WebSocket test suite outside the tree and prints its command. Safe to run again. The suite needs
# Python 2.7, which Debian last shipped in bullseye. It is fetched from apt's mirror, verified by apt, and unpacked
# without being installed. The versions are those in the suite's requirements.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/autobahn-$(sha256sum "$0" | cut -c1-12)"
root="$cache/root"

if ! [ -x "$cache/wstest" ]; then
  rm -rf "$cache"
  apt="$cache/apt"
  mkdir -p "$apt/lists/partial" "$apt/archives/partial"
  mirror() { apt-get indextargets --format '$(SITE)' 'Identifier: Packages' 'Component: main' 'Origin: Debian' | sed -n 1p; }
  # Known only once apt has fetched its lists.
  site=$(mirror)
  if [ -z "$site" ]; then
    apt_update
    site=$(mirror)
  fi
  [ -n "$site" ] || { echo "apt has no Debian mirror configured" >&2 && exit 1; }
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $site bullseye main" >"$apt/sources.list"
  options=(-qq -o "Dir::Etc::sourcelist=$apt/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$apt/lists"
    -o "Dir::Cache=$apt" -o APT::Sandbox::User=root)
  apt-get "${options[@]}" update >&2
  (cd "$apt" && apt-get "${options[@]}" download \
    python2.7 python2.7-minimal libpython2.7-stdlib libpython2.7-minimal libffi7 libssl1.1 >&2)
  for package in "$apt"/*.deb; do dpkg-deb -x "$package" "$root"; done

  python3 -m pip download -q --disable-pip-version-check --no-deps -d "$cache" pip==20.3.4 >&2
  cat >"$cache/python" <<SH
#!/usr/bin/env bash
export LD_LIBRARY_PATH="$root/usr/lib/$(uname -m)-linux-gnu" PYTHONHOME="$root/usr" PYTHONNOUSERSITE=1
exec "$root/usr/bin/python2.7" "\$@"
SH
  chmod +x "$cache/python"
  packages="$root/usr/local/lib/python2.7/dist-packages"
  pip() {
    PYTHONPATH="$packages" "$cache/python" -W ignore "$cache/pip-20.3.4-py2.py3-none-any.whl/pip" install -q \
      --disable-pip-version-check --no-python-version-warning --no-deps --no-warn-script-location --upgrade \
      --target "$packages" "$@" >&2
  }
  pip setuptools==44.1.1 wheel==0.37.1
  pip autobahntestsuite==25.10.1 autobahn==0.10.9 txaio==2.1.0 Twisted==19.10.0 zope.interface==4.6.0 \
    incremental==16.10.1 six==1.16.0 constantly==15.1.0 Automat==20.2.0 hyperlink==21.0.0 attrs==21.4.0 \
    PyHamcrest==1.10.1 idna==2.10 typing==3.10.0.0 Jinja2==2.11.3 MarkupSafe==1.1.1 klein==17.10.0 Werkzeug==1.0.1 \
    pyOpenSSL==19.1.0 cryptography==3.3.2 cffi==1.15.1 pycparser==2.21 ipaddress==1.0.23 enum34==1.1.10 \
    unittest2==1.1.0 traceback2==1.4.0 linecache2==1.0.0 argparse==1.4.0
  cat >"$cache/wstest.new" <<SH
#!/usr/bin/env bash
exec "$cache/python" -W ignore -c 'from autobahntestsuite.wstest import run; run()' "\$@"
SH
  chmod +x "$cache/wstest.new"
  "$cache/wstest.new" --autobahnversion >&2
  mv "$cache/wstest.new" "$cache/wstest"
fi

echo "$cache/wstest"
