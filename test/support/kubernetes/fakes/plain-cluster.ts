// The settings with which a Kubernetes client reaches a test server on loopback that requires no credentials.

import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Cluster } from '#operator/kubernetes/client/cluster.ts';

export function plainCluster(server: Server): Cluster {
  const { port } = server.address() as AddressInfo;
  return {
    server: `http://127.0.0.1:${port}`,
    serverName: '',
    insecure: false,
    namespace: 'default',
    access: () => Promise.resolve({ ca: '', certificate: '', key: '', token: '' }),
    forget: () => undefined,
  };
}
