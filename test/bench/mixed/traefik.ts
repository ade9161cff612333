// The sites for Traefik's file provider.

import type { Peer } from '../peers/peer.ts';
import { traefik, traefikCommand } from '../peers/traefik.ts';
import { allowedNetwork, allowedRate, type Extra, hsts, type Site } from './sites.ts';

const middlewares = {
  hsts: { headers: { stsSeconds: hsts.seconds, stsIncludeSubdomains: true } },
  cors: { headers: { accessControlAllowOriginList: ['*'], accessControlAllowCredentials: true } },
  rewrite: { replacePathRegex: { regex: '^/(api/)?(.*)', replacement: '/$2' } },
  addresses: { ipAllowList: { sourceRange: [allowedNetwork.cidr] } },
  rate: { rateLimit: { average: allowedRate, burst: allowedRate } },
};
const middlewaresByExtra: Partial<Record<Extra, (keyof typeof middlewares)[]>> = {
  cors: ['cors'],
  rewrite: ['rewrite'],
  guarded: ['addresses', 'rate'],
};
const serversTransports = {
  patient: { maxIdleConnsPerHost: 1024, forwardingTimeouts: { responseHeaderTimeout: '120s' } },
};

export function traefikFor(sites: readonly Site[]): Peer {
  return {
    ...traefik,
    prepare(args) {
      const routers: Record<string, object> = {};
      const services: Record<string, object> = {};
      for (const { host, extra, routes } of sites) {
        for (const { service, path, pods } of routes) {
          const match = extra === 'rewrite' ? `PathRegexp("^${path}")` : `PathPrefix("${path}")`;
          const used = ['hsts', ...(middlewaresByExtra[extra] ?? [])];
          routers[service] = { rule: `Host("${host}") && ${match}`, service, middlewares: used, tls: {} };
          const servers = pods.map((pod) => ({ url: `http://${pod}:${args.upstreamPort}` }));
          services[service] = {
            loadBalancer: { servers, ...(extra === 'timeout' && { serversTransport: 'patient' }) },
          };
        }
      }
      const certificates = sites.map(({ certificate: files }) => ({ certFile: files.certificate, keyFile: files.key }));
      const http = { routers, services, middlewares, serversTransports };
      return [...traefikCommand(args, { http, tls: { certificates } }), '--accesslog.format=json'];
    },
  };
}
