#!/usr/bin/env bash
# Rebuilds the QUIC module from proxy/features/http3/quic, with the list of its crates and their licenses. Run it after any
# change there, and commit the result. It installs its tools with micromamba and apt.
#
#   quic.sh          checks the sources with rustfmt and clippy, and builds
#   quic.sh ARGS …   runs a cargo command that compiles nothing, such as `quic.sh update` or `quic.sh fmt`
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
cd "$root/proxy/features/http3/quic"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}"
rust=$("$root/hack/install/rust.sh")
# ring has parts in C.
if ! hash clang-14 llvm-ar-14 2>/dev/null; then
  apt-get update -qq >&2
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq clang-14 llvm-14 >&2
fi

export PATH="$rust/bin:$PATH" CARGO_TARGET_DIR="$cache/quic-target" CARGO_BUILD_TARGET=wasm32-unknown-unknown
export CC_wasm32_unknown_unknown=clang-14 AR_wasm32_unknown_unknown=llvm-ar-14
[ $# -eq 0 ] || exec cargo "$@"

# The build uses a copy of the crates in which quinn is patched. Cargo.lock still names the published crate, for audits.
crates="$cache/quic-crates"
inputs=$(cat Cargo.lock quinn-proto.patch | sha256sum)
patched() { cargo "$1" --locked --config 'source.crates-io.replace-with="copy"' --config "source.copy.directory='$crates'" "${@:2}"; }
if [ "$inputs" != "$(cat "$crates/.inputs" 2>/dev/null)" ]; then
  rm -rf "$crates"
  cargo vendor --locked --respect-source-config -q "$crates"
  patch -s -p1 --fuzz=0 -d "$crates/quinn-proto" <quinn-proto.patch
  sed -i 's/"files":{[^}]*}/"files":{}/' "$crates/quinn-proto/.cargo-checksum.json"
  # Cargo assumes that copied crates never change.
  patched clean --release --target "$CARGO_BUILD_TARGET" -q -p quinn-proto
  echo "$inputs" >"$crates/.inputs"
fi

# Addresses stay below 2 GiB, so that JavaScript reads them as positive numbers. The file gets no path of this machine.
RUSTFLAGS='--cfg getrandom_backend="custom" -C target-feature=+simd128 -C link-arg=--max-memory=2147483648'
for folder in "$crates/" "$rust/" "$PWD/"; do RUSTFLAGS+=" --remap-path-prefix=$folder="; done
export RUSTFLAGS CFLAGS_wasm32_unknown_unknown='-msimd128'

cargo fmt --check
patched clippy --release -q -- -D warnings
patched build --release -q
install -m 644 "$CARGO_TARGET_DIR/$CARGO_BUILD_TARGET/release/easegress_quic.wasm" quic.wasm
cargo metadata --locked --format-version 1 --filter-platform "$CARGO_BUILD_TARGET" |
  "$root/node_modules/.bin/node" "$root/hack/build/quic-record.ts"
