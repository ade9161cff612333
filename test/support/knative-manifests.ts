// Manifests of Knative Ingresses, in the form that Knative Serving gives them.

import { knativeClassFor } from '#operator/knative/options.ts';
import { knativeClassAnnotation } from '#operator/resources/knative-ingress.ts';

type Fields = Readonly<Record<string, unknown>>;

const ourClass = { [knativeClassAnnotation]: knativeClassFor('easegress') };

export function knativeIngress(name: string, spec: Fields, metadata: Fields = {}) {
  const apiVersion = 'networking.internal.knative.dev/v1alpha1';
  return { apiVersion, kind: 'Ingress', metadata: { name, annotations: ourClass, ...metadata }, spec };
}

/** A path may be just the name of its only Service. */
export function publicRule(hosts: string | readonly string[], ...paths: readonly (string | Fields)[]): Fields {
  const list = paths.map((path) => (typeof path === 'string' ? { splits: [split(path)] } : path));
  return { hosts: [hosts].flat(), visibility: 'ExternalIP', http: { paths: list } };
}

export function privateRule(...parts: Parameters<typeof publicRule>): Fields {
  return { ...publicRule(...parts), visibility: 'ClusterLocal' };
}

export function split(serviceName: string, percent = 100, more: Fields = {}): Fields {
  return { serviceName, servicePort: 80, percent, ...more };
}

/** What Knative creates for a Route: a Service that points to the private gateway. */
export function gatewayAlias(name: string, externalName: string) {
  const spec = { type: 'ExternalName', externalName, ports: [{ name: 'http2', port: 80, targetPort: 80 }] };
  return { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec };
}
