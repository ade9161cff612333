#!/usr/bin/env bash
# Builds the proxy-wasm modules of the tests and the benchmark with the Rust and the Go SDK, and prints their folder.
set -euo pipefail
cd "$(dirname "$0")"

out="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/proxy-wasm"
PATH="$(../../../../hack/install/rust.sh)/bin:$PATH"
target=wasm32-unknown-unknown
cargo build -q --locked --release --examples --target $target --target-dir "$out/target" --manifest-path rust/Cargo.toml >&2
for name in everything headers redis; do cp "$out/target/$target/release/examples/$name.wasm" "$out/rust-$name.wasm"; done
GOOS=wasip1 GOARCH=wasm go -C go build -buildmode=c-shared -buildvcs=false -o "$out/go-everything.wasm" . >&2
echo "$out"
