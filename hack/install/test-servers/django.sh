#!/usr/bin/env bash
# Installs Django and gunicorn outside the tree, and prints their folder for PYTHONPATH. Safe to run again.
set -euo pipefail

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/django-2"
if ! [ -e "$cache/complete" ]; then
  python3 -m pip install -q --disable-pip-version-check --no-compile --upgrade --target "$cache" django==6.1.4 gunicorn==27.0.1 >&2
  touch "$cache/complete"
fi
echo "$cache"
