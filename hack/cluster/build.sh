#!/usr/bin/env bash
# Installs the programs of a Kubernetes cluster outside the tree, and prints their folder. Safe to run again, and by several
# at once: one installs, the others wait. With micromamba they come from conda-forge, in about three minutes. Without it they
# are built from Go modules: six minutes for the API server, and seven more for a node.
#
#   build.sh api-server   kube-apiserver, kubectl and etcd: what the ring "apiserver" needs (the default)
#   build.sh node         also the programs of a node, helm and CoreDNS, for the ring "cluster"
#   build.sh helm         helm and kubectl: what tests of the chart need
#   build.sh helm4        Helm 4, as `helm4`
#   build.sh --where      prints the folder, and builds nothing
#
# The folder is named after the go.sum files, which pin all sources. KUBEBUILDER_ASSETS names a folder of the caller's
# own instead; one that lacks a program is refused rather than completed.
set -euo pipefail
cd "$(dirname "$0")/tools"

target=${1:-api-server}
programs=(etcd kube-apiserver kubectl)
case $target in
  api-server | --where) ;;
  node) programs+=(kube-controller-manager kube-scheduler kubelet kube-proxy helm coredns) ;;
  helm) programs=(helm kubectl) ;;
  helm4) programs=(helm4) ;;
  *) echo "build.sh: unknown target $target; known are api-server, node, helm, helm4 and --where" >&2 && exit 2 ;;
esac

if [ -n "${KUBEBUILDER_ASSETS:-}" ]; then
  for program in "${programs[@]}"; do
    [ -x "$KUBEBUILDER_ASSETS/$program" ] || { echo "KUBEBUILDER_ASSETS lacks $program: $KUBEBUILDER_ASSETS" >&2 && exit 1; }
  done
  echo "$KUBEBUILDER_ASSETS" && exit 0
fi

version=1.34.4 helm4=4.2.0
sum=$(cat {kubernetes,etcd,helm,coredns}/go.sum | sha256sum | cut -c1-12)
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/kubernetes-${version%.*}"
bin="$cache/$sum/bin"
[ "$target" != --where ] || { echo "$bin" && exit 0; }

# Without a version of its own the server calls itself v0.0.0-master, and clients refuse it.
v=k8s.io/component-base/version
stamp="-X $v.gitVersion=v$version -X $v.gitMajor=1 -X $v.gitMinor=34 -X $v.gitTreeState=clean"
stamp="$stamp -X $v.gitCommit=modules -X $v.buildDate=2026-01-01T00:00:00Z"

# Without these helm takes every cluster it does not ask for 1.20.
helm='-X helm.sh/helm/v3/internal/version.version=v3.22.0 -X helm.sh/helm/v3/internal/version.gitTreeState=clean'
for part in lint/rules chartutil; do
  helm="$helm -X helm.sh/helm/v3/pkg/$part.k8sVersionMajor=1 -X helm.sh/helm/v3/pkg/$part.k8sVersionMinor=34"
done

# Moved into place whole: a build that was ended leaves nothing that looks like a program.
build() {
  local program=$1 module=kubernetes flags='-s -w' package="k8s.io/kubernetes/cmd/$1"
  case $program in
    etcd) module=etcd package=go.etcd.io/etcd/server/v3 ;;
    helm) module=helm package=helm.sh/helm/v3/cmd/helm flags="$flags $helm" ;;
    coredns) module=coredns package=github.com/coredns/coredns ;;
    *) flags="$flags $stamp" ;;
  esac
  echo "building $program" >&2
  if [ "$program" = helm4 ]; then
    GOBIN="$cache/new" nice go install -ldflags '-s -w' "helm.sh/helm/v4/cmd/helm@v$helm4" >&2
    mv "$cache/new/helm" "$bin/helm4" && return
  fi
  # Without inlining the compiler needs a quarter less time, and programs of tests are quick enough.
  (cd "$module" && nice go build -gcflags 'all=-l -dwarf=false' -ldflags "$flags" -o "$cache/new/$program" "$package" >&2)
  mv "$cache/new/$program" "$bin/$program"
}

# Fails if conda-forge cannot supply the program. Its etcd is too old for this API server.
fetch() {
  local program=$1 file=$1 package
  case $program in
    etcd) return 1 ;;
    helm) package=kubernetes-helm=3.19.0 ;;
    helm4) package=kubernetes-helm=$helm4 file=helm ;;
    coredns) package=coredns=1.8.4 ;;
    kubectl) package=kubernetes-client=1.34.3 ;;
    kubelet | kube-proxy) package=kubernetes-node=1.34.3 ;;
    *) package=kubernetes-server=1.34.3 ;;
  esac
  command -v micromamba >/dev/null || return 1
  local prefix="$cache/${package/=/-}"
  [ -x "$prefix/bin/$file" ] || micromamba create -y -q -p "$prefix" -c conda-forge --no-deps "$package" >&2 || return 1
  ln -L "$prefix/bin/$file" "$bin/$program"
}

missing() { for program in "${programs[@]}"; do [ -x "$bin/$program" ] || echo "$program"; done; }
if [ -n "$(missing)" ]; then
  mkdir -p "$bin" "$cache/new"
  exec 9>"$cache/lock"
  flock 9
  export CGO_ENABLED=0 GOFLAGS=-trimpath GOTOOLCHAIN=local
  for program in $(missing); do fetch "$program" || build "$program"; done
fi
echo "$bin"
