apiVersion: v2
name: easegress
description: 'A service gateway: Ingress and pipelines of filters, an operator that compiles them and proxies that serve.'
type: application
# hack/release/version.ts sets both.
version: 0.12.0
appVersion: 0.12.0
kubeVersion: '>=1.31.0-0'
keywords: [gateway, ingress, proxy, api]
