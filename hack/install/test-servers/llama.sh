#!/usr/bin/env bash
# Installs llama.cpp from conda-forge and the model SmolLM2-135M-Instruct (Apache-2.0) from Hugging Face, outside the tree.
# Prints the folder that has bin/llama-server and model.gguf. Safe to run again.
set -euo pipefail

build=9222
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/llama-$build"
if ! [ -x "$cache/bin/llama-server" ]; then
  command -v micromamba >/dev/null || { echo 'llama.cpp needs micromamba, which is not installed' >&2; exit 1; }
  micromamba create -y -q -p "$cache" -c conda-forge "llama.cpp=$build=cpu*" >&2
fi
if ! [ -e "$cache/model.gguf" ]; then
  tmp=$(mktemp -d -p "$cache")
  trap 'rm -rf "$tmp"' EXIT
  export PYTHONPATH="$tmp/python" HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_ETAG_TIMEOUT=600
  python3 -m pip install -q --disable-pip-version-check --no-compile --target "$PYTHONPATH" \
    gguf==0.19.0 huggingface_hub==2.10.0 numpy==2.6.0 >&2
  python3 "$(dirname "$0")/llama-model.py" "$tmp/download" "$tmp/model.gguf" >&2
  mv "$tmp/model.gguf" "$cache/"
fi
echo "$cache"
