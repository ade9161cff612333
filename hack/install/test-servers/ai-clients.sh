#!/usr/bin/env bash
# Installs Codex, Vercel's AI SDK, the MCP SDKs and Python's `anthropic`, and prints their folder. Safe to run again.
set -euo pipefail

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/ai-clients-3"
if ! [ -e "$cache/complete" ]; then
  mkdir -p "$cache"
  npm install --prefix "$cache" --ignore-scripts --no-audit --no-fund --loglevel=error \
    @openai/codex@0.177.4 ai@7.1.23 @ai-sdk/anthropic@4.0.129 @ai-sdk/openai@4.0.145 \
    @modelcontextprotocol/sdk@1.32.3 @modelcontextprotocol/client@2.6.0 @modelcontextprotocol/server@2.6.0 @modelcontextprotocol/node@2.1.2 >&2
  python3 -m pip install -q --disable-pip-version-check --no-compile --upgrade --target "$cache/python" anthropic==2.25.0 >&2
  touch "$cache/complete"
fi
echo "$cache"
