// The sites as Ingresses of the class nginx, for our gateway.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cli } from '#test/support/command.ts';
import { backend, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { easegress } from '../peers/easegress.ts';
import type { Peer } from '../peers/peer.ts';
import { allowedNetwork, allowedRate, type Extra, type Site } from './sites.ts';

const annotationsByExtra: Record<Extra, Record<string, string>> = {
  none: {},
  timeout: { 'proxy-read-timeout': '120' },
  cors: { 'enable-cors': 'true' },
  rewrite: { 'use-regex': 'true', 'rewrite-target': '/$2' },
  guarded: { 'whitelist-source-range': allowedNetwork.cidr, 'limit-rps': String(allowedRate) },
};

export function easegressFor(sites: readonly Site[], plainPort: number): Peer {
  return {
    ...easegress,
    prepare({ dir, port, adminPort, upstreamPort, logFile }) {
      const file = path.join(dir, 'objects.yaml');
      writeFileSync(file, manifest(...sites.flatMap((site) => objectsOf(site, upstreamPort))));
      const ports = [`--ingress-ports=${plainPort},${port}`, `--admin=127.0.0.1:${adminPort}`];
      const log = [`--access-log=${logFile}`, '--access-log-format=json'];
      return [process.execPath, cli, 'run', file, '--threads=1', '--grace=0s', '--nginx-class=nginx', ...ports, ...log];
    },
  };
}

function objectsOf({ name, team: namespace, host, certificate, extra, routes }: Site, upstreamPort: number) {
  const pair = {
    certificate: readFileSync(certificate.certificate, 'utf8'),
    key: readFileSync(certificate.key, 'utf8'),
  };
  const pathType = extra === 'rewrite' ? 'ImplementationSpecific' : 'Prefix';
  const paths = routes.map((route) => ({ path: route.path, pathType, backend: backend(route.service) }));
  const annotations = Object.fromEntries(
    Object.entries(annotationsByExtra[extra]).map(([key, value]) => [`nginx.ingress.kubernetes.io/${key}`, value]),
  );
  const tls = [{ hosts: [host], secretName: name }];
  return [
    ingress(name, { ingressClassName: 'nginx', tls, rules: [{ host, http: { paths } }] }, { namespace, annotations }),
    { ...tlsSecret(name, pair), metadata: { name, namespace } },
    ...routes.flatMap((route) => {
      const [object = {}, slice] = service(route.service, upstreamPort, { namespace });
      return [object, { ...slice, endpoints: route.pods.map((pod) => ({ addresses: [pod] })) }];
    }),
  ];
}
