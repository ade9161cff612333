// The suite's backends: an echo Pod for each name, behind a Service of type NodePort with the port `http`, 8080.

import { inject } from 'vitest';

export function backends(names: readonly string[]): object[] {
  return names.flatMap((name) => [deployment(name), service(name)]);
}

function deployment(name: string): object {
  const labels = { app: name };
  const container = {
    name: 'echo',
    image: inject('cluster').echo,
    ports: [{ name: 'http', containerPort: 3000 }],
    env: [
      { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
      { name: 'SERVICE_NAME', value: name },
    ],
    readinessProbe: { httpGet: { path: '/', port: 'http' }, periodSeconds: 1 },
  };
  const template = { metadata: { labels }, spec: { containers: [container], terminationGracePeriodSeconds: 1 } };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  };
}

function service(name: string): object {
  const ports = [{ name: 'http', port: 8080, targetPort: 'http' }];
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { type: 'NodePort', selector: { app: name }, ports },
  };
}
