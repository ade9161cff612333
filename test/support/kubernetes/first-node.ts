// Servers of a test's own process run on the first node of the cluster, which no test disturbs.

export const firstNode = '10.10.0.1';

/** A Service whose port 80 leads to such a server, with its EndpointSlice. */
export function serviceOnFirstNode(name: string, port: number, appProtocol: string): object[] {
  const metadata = { name, labels: { 'kubernetes.io/service-name': name } };
  const slice = { addressType: 'IPv4', endpoints: [{ addresses: [firstNode] }], ports: [{ name: 'http', port }] };
  return [
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { ports: [{ name: 'http', port: 80, appProtocol }] } },
    { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata, ...slice },
  ];
}
