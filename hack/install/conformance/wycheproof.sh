#!/usr/bin/env bash
# Gets Wycheproof's test vectors, which come as a Go module; prints the file of those for JSON Web Signatures. Safe to run
# again.
set -euo pipefail

version=v0.0.0-20260902155932-3fa63dd0344a
folder=$(cd "$(mktemp -d)" && go mod download -json "github.com/c2sp/wycheproof@$version" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
echo "$folder/testvectors_v1/json_web_signature_test.json"
