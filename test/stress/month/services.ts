import type { Mapping } from '#proxy/common/primitives/mapping.ts';

export const podPorts = { http: 8080, grpc: 8081, preview: 8082 };

/** The Service is headless, which saves the API server the allocation of an address. */
export function service(name: string): Mapping {
  const ports = [
    { name: 'http', port: 80 },
    { name: 'grpc', port: 81, appProtocol: 'kubernetes.io/h2c' },
  ];
  return { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { clusterIP: 'None', ports } };
}

export function endpointSlice(name: string, endpoints: readonly Mapping[], httpPort = podPorts.http): Mapping {
  const metadata = { name, labels: { 'kubernetes.io/service-name': name } };
  const ports = [
    { name: 'http', port: httpPort },
    { name: 'grpc', port: podPorts.grpc },
  ];
  return { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata, addressType: 'IPv4', endpoints, ports };
}
