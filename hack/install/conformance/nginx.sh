#!/usr/bin/env bash
# Installs nginx from Debian, with the modules that ingress-nginx relies on. Prints its command, then the modules in the order
# in which they must be loaded. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

modules=(/usr/lib/nginx/modules/{ndk_http,ngx_http_{lua,set_misc,headers_more_filter}}_module.so)
if ! ls /usr/sbin/nginx "${modules[@]}" >/dev/null 2>&1; then
  apt_install --no-install-recommends \
    nginx libnginx-mod-http-{lua,set-misc,headers-more-filter}
fi
printf '%s\n' /usr/sbin/nginx "${modules[@]}"
