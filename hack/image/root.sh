#!/usr/bin/env bash
# root.sh FOLDER NODE DIST: writes the file system of the image to an empty folder. It contains only Node, its shared
# libraries and the bundle: no shell and no package manager. The Dockerfile and image.sh both run this script, so they
# produce the same image, for the architecture that they run on.
set -euo pipefail
[ $# -eq 3 ] || { echo 'root.sh FOLDER NODE DIST' >&2 && exit 2; }
here=$(cd "$(dirname "$0")" && pwd)
root=$1 node=$(readlink -f "$2") dist=$3

mkdir -p "$root"/{etc,tmp,usr/{bin,lib/easegress,share/easegress}} "$root/var/lib/easegress"
cp "$node" "$root/usr/bin/node"
cp -r "$dist"/{{easegress,cli,filter,function}.js,*.js.map,chunks,docs} "$root/usr/lib/easegress/"
# The project's package.json is not copied with the bundle.
echo '{ "type": "module" }' >"$root/usr/lib/easegress/package.json"
# The kernel can start this without a shell.
printf '#!/usr/bin/node\nimport("/usr/lib/easegress/easegress.js");\n' >"$root/usr/bin/easegress"
chmod 0755 "$root/usr/bin/easegress"

libraries=$(ldd "$node" | grep -oE '/[^ ]+')
# The image has no ld.so.cache, so its loader only searches the standard folders. The C library is in one of them.
standard=$(dirname "$(grep -F /libc.so <<<"$libraries")")
for library in $libraries; do
  case $library in */ld-*) folder=$(dirname "$library") ;; *) folder=$standard ;; esac
  mkdir -p "$root/$folder"
  cp -L "$library" "$root/$folder/"
done

echo 'easegress:x:65532:65532::/var/lib/easegress:/sbin/nologin' >"$root/etc/passwd"
echo 'easegress:x:65532:' >"$root/etc/group"
echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
chown -R 65532:65532 "$root/var/lib/easegress" 2>/dev/null || [ "$(id -u)" -ne 0 ]

# The package of each library, according to dpkg, which treats /lib and /usr/lib as different paths.
packages=$(for library in $libraries; do
  dpkg-query -S "$library" 2>/dev/null || dpkg-query -S "$(readlink -f "$library")" 2>/dev/null ||
    echo "root.sh: dpkg does not know $library, so the image lacks its license" >&2
done | sed -n 's/^\([^ ]*\): .*/\1/p' | sort -u)

# Scanners find the distribution and its packages in the same files as in distroless images.
cp -L /etc/os-release "$root/etc/"
[ ! -f /etc/debian_version ] || cp /etc/debian_version "$root/etc/"
mkdir -p "$root"/{var/lib/dpkg/status.d,usr/share/doc/node}
for package in $packages; do
  dpkg-query -s "$package" >"$root/var/lib/dpkg/status.d/${package%:*}"
  # A copyright file only refers to the texts of common licenses.
  copyright=/usr/share/doc/${package%:*}/copyright
  for file in "$copyright" $(grep -oE '/usr/share/common-licenses/[A-Za-z0-9.-]*[A-Za-z0-9]' "$copyright" | sort -u); do
    [ ! -f "$file" ] || cp -L --parents "$file" "$root"
  done
done
cp "$(bash "$here/node-license.sh" "$node")" "$root/usr/share/doc/node/LICENSE"
cp "$here/../../LICENSE" "$dist/LICENSES.txt" "$root/usr/share/easegress/"
# Not all scanners read the SBOM, but they recognise a bundled package by its package.json.
manifests=$(sed -n 's|.*"\(node_modules/.*\)".*|\1/package.json|p' "$dist/packages.json")
share=$(readlink -f "$root/usr/share/easegress")
# shellcheck disable=SC2086
(cd "$here/../.." && cp --parents $manifests "$share")

distribution=$(. /etc/os-release && echo "$ID ${VERSION_ID:-unstable}")
# shellcheck disable=SC2086
{ [ -z "$packages" ] || dpkg-query -W -f "\${Package} \${Version} \${source:Package} $distribution\n" $packages; } |
  "$node" "$here/sbom.ts" "$here/../../package-lock.json" "$dist/packages.json" >"$root/usr/share/easegress/sbom.spdx.json"

# The modes must not depend on the umask of the build or of the clone.
chmod -R u=rwX,go=rX "$root"
chmod 1777 "$root/tmp"
