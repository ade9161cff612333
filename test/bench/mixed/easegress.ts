// The sites as Ingresses of the class nginx, for our gateway. As in a cluster, the operator is a process of its own.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cli } from '#test/support/command.ts';
import { backend, ingress, service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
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

/** The proxy moves these ports by an offset, so that HTTPS is at the port of its measurement. */
const ports = { http: 1001, https: 1000 };

/** Starts the operator beside the clients, where it idles after its first push. The peer is the proxy. */
export async function easegressFor(
  sites: readonly Site[],
  dir: string,
  upstreamPort: number,
): Promise<Peer & AsyncDisposable> {
  const file = path.join(dir, 'objects.yaml');
  writeFileSync(file, manifest(...sites.flatMap((site) => objectsOf(site, upstreamPort))));
  const objects = ['--files', file, '--nginx-class=nginx', `--ingress-ports=${ports.http},${ports.https}`];
  const fleet = new Fleet({ dir, objects, threads: 1, core: 0, debug: false });
  await fleet.startOperator();
  const state = path.join(dir, 'operator');
  const operator = [
    `--operator=127.0.0.1:${fleet.operatorPort}`,
    `--ca-file=${state}/ca.pem`,
    `--token-file=${state}/token`,
  ];
  return {
    ...easegress,
    prepare({ dir: own, port, adminPort, logFile }) {
      const listen = [`--port-offset=${port - ports.https}`, `--admin=127.0.0.1:${adminPort}`];
      const files = [`--state-dir=${own}/state`, `--access-log=${logFile}`, '--access-log-format=json'];
      return [process.execPath, cli, 'proxy', '--threads=1', '--grace=0s', ...operator, ...listen, ...files];
    },
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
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
