# The image of operator and proxy: `easegress operator …` and `easegress proxy …`. From the root of the project:
#
#   docker buildx build --platform linux/amd64,linux/arm64 -f hack/image/Dockerfile -t easegress:0.12.0 .
#
# What it holds is said by hack/image/root.sh. hack/image/image.sh makes the same image where there is no Docker.
# `--target with-opa` adds Open Policy Agent, with which the operator compiles Rego policies.
# The base image only provides npm and system libraries. The image gets the Node of package.json, on which the tests run.
ARG NODE=node:26-bookworm
ARG OPA=openpolicyagent/opa:1.24.2-static

FROM ${NODE} AS build
WORKDIR /src
COPY . .
RUN npm ci --ignore-scripts --no-audit --no-fund --include=dev \
 && npm rebuild esbuild node \
 && sh hack/build/check-node.sh --required \
 && node_modules/node/bin/node hack/build/bundle.ts \
 && bash hack/image/root.sh /root-of-image node_modules/node/bin/node dist

FROM scratch AS gateway
COPY --from=build /root-of-image /
# Threads of V8 that come and go leave memory in arenas of their own: a tenth of a proxy of ten thousand hosts.
ENV PATH=/usr/bin NODE_ENV=production MALLOC_ARENA_MAX=2
LABEL org.opencontainers.image.title=easegress org.opencontainers.image.licenses=Apache-2.0
USER 65532:65532
WORKDIR /var/lib/easegress
ENTRYPOINT ["/usr/bin/easegress"]

FROM ${OPA} AS opa

FROM gateway AS with-opa
COPY --from=opa /opa /usr/bin/opa

FROM gateway
