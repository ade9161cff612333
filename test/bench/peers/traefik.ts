// Traefik with one processor and its file provider.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { installed, type Peer, type PeerArgs } from './peer.ts';

export const traefikBinary = installed('traefik-3.7.1/bin/traefik');

export const traefik: Peer = {
  name: 'traefik',
  isCompiled: true,
  prepare(args) {
    const { certificate, grpc } = args.task;
    const router = { rule: 'PathPrefix(`/`)', service: 'origin', ...(certificate === null ? {} : { tls: {} }) };
    const origin = {
      loadBalancer: { servers: [{ url: `${grpc ? 'h2c' : 'http'}://127.0.0.1:${args.upstreamPort}` }] },
    };
    const defaultCertificate = { certFile: certificate?.certificate, keyFile: certificate?.key };
    const tls = certificate === null ? {} : { tls: { stores: { default: { defaultCertificate } } } };
    return traefikCommand(args, { http: { routers: { router }, services: { origin } }, ...tls });
  },
};

/** Writes the dynamic configuration, and returns the command that serves it. */
export function traefikCommand({ dir, port, logFile }: PeerArgs, configuration: object): string[] {
  const file = path.join(dir, 'routes.yaml');
  writeFileSync(file, JSON.stringify(configuration));
  const flags = {
    'entrypoints.web.address': `127.0.0.1:${port}`,
    'providers.file.filename': file,
    'accesslog.filepath': logFile,
    'accesslog.bufferingsize': 1000,
    'serverstransport.maxidleconnsperhost': 1024,
    'global.checknewversion': false,
    'global.sendanonymoususage': false,
  };
  return ['env', 'GOMAXPROCS=1', traefikBinary, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
}
