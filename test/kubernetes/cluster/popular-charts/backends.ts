// Two Pods of the stand-in, run by the Node of our own image, with a Service for each of its ports.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { ports } from './stand-in.ts';

export function backends(image: string, { certificate, key }: KeyedCertificate): object[] {
  const name = 'stand-in';
  const labels = { app: name };
  const container = {
    name,
    image,
    command: ['/usr/bin/node', '/app/main.mts'],
    env: [
      { name: 'ADDRESS', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
      { name: 'CERTIFICATE', value: certificate },
      { name: 'KEY', value: key },
    ],
    volumeMounts: [{ name, mountPath: '/app' }],
    readinessProbe: { tcpSocket: { port: ports.tls }, periodSeconds: 1 },
  };
  const pod = { containers: [container], volumes: [{ name, configMap: { name } }], terminationGracePeriodSeconds: 1 };
  const data = { 'main.mts': readFileSync(join(import.meta.dirname, 'stand-in.ts'), 'utf8') };
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec: { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    },
    ...Object.entries(ports).map(([service, targetPort]) => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: service },
      spec: { selector: labels, ports: [{ name: 'http', port: 80, targetPort }] },
    })),
  ];
}
