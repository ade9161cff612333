#!/usr/bin/env bash
# Installs Rust with its target for WebAssembly, and prints the folder. Safe to run again.
set -euo pipefail

version=1.96.0
rust="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/rust-$version"
if ! [ -x "$rust/bin/cargo" ]; then
  micromamba create -y -q -p "$rust" -c conda-forge "rust=$version" "rust-std-wasm32-unknown-unknown=$version" >&2
fi
echo "$rust"
