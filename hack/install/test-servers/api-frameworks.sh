#!/usr/bin/env bash
# Installs frameworks that generate OpenAPI documents, outside the tree. Safe to run again.
#
#   api-frameworks.sh python    FastAPI, Django REST framework and a generator of clients; prints the folder of the programs
#   api-frameworks.sh spring    Spring Boot with springdoc; prints the class path of example.DocumentedApi
set -euo pipefail

root="${EASEGRESS_CACHE:-$HOME/.cache/easegress}"
case "${1:-}" in
  python)
    packages=(fastapi==0.171.0 uvicorn==0.59.1 python-multipart==0.0.38 email-validator==2.4.0 django==6.1.4
      djangorestframework==3.18.4 drf-spectacular==0.30.0 django-filter==26.2 openapi-python-client==0.29.1)
    cache="$root/api-frameworks-$(echo "${packages[*]}" | cksum | cut -d ' ' -f 1)"
    if ! [ -e "$cache/complete" ]; then
      python3 -m venv "$cache"
      "$cache/bin/pip" install --quiet --no-compile "${packages[@]}" >&2
      touch "$cache/complete"
    fi
    echo "$cache/bin"
    ;;
  spring)
    source="$(cd "$(dirname "$0")/springdoc" && pwd)"
    cache="$root/springdoc-$(cat "$source"/* | cksum | cut -d ' ' -f 1)"
    "$source/../build-java.sh" "$cache" "$source/DocumentedApi.java"
    ;;
  *) echo 'usage: api-frameworks.sh python|spring' >&2; exit 2 ;;
esac
