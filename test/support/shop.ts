// An Ingress with its Service and one EndpointSlice, for tests against the API server.

import type { TestNamespace } from './test-namespace.ts';

export async function applyService(namespace: TestNamespace, name = 'shop'): Promise<void> {
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { ports: [{ name: 'http', port: 80, targetPort: 8080 }] },
  });
}

export async function applyEndpoints(
  namespace: TestNamespace,
  addresses: readonly string[],
  name = 'shop',
): Promise<void> {
  await namespace.apply({
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: `${name}-1`, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    endpoints: addresses.map((address) => ({ addresses: [address], conditions: { ready: true } })),
    ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
  });
}

export interface IngressParts {
  readonly name?: string;
  readonly className?: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Its host is `<name>.test`. */
export async function applyIngress(
  namespace: TestNamespace,
  { name = 'shop', className = 'easegress', annotations = {} }: IngressParts = {},
): Promise<void> {
  const backend = { service: { name: 'shop', port: { name: 'http' } } };
  await namespace.apply({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name, annotations },
    spec: {
      ingressClassName: className,
      rules: [{ host: `${name}.test`, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }],
    },
  });
}
