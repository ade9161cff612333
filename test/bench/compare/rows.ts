// The rows of the bench that put load on gateways: what is requested, over how many connections, and from which
// gateways. Their results come from contest.ts.

import type { Limit } from '../figures.ts';
import { caddy } from '../peers/caddy.ts';
import { easegress, easegressOne, easegressTwo } from '../peers/easegress.ts';
import { envoy } from '../peers/envoy.ts';
import { haproxy } from '../peers/haproxy.ts';
import { httpProxy } from '../peers/http-proxy.ts';
import { nginx, workerdBehindNginx } from '../peers/nginx.ts';
import { nodeFloor } from '../peers/node-floor.ts';
import { oauth2Proxy } from '../peers/oauth2-proxy.ts';
import { annotatedPath, browserPath, functionPath, type Peer } from '../peers/peer.ts';
import { traefik } from '../peers/traefik.ts';
import { withBuilders, withSteps } from '../peers/workflows.ts';
import type { bodies } from './origin.ts';

/**
 * `requests`: HTTP/1.1 on keep-alive connections. `steady`: the same at a fixed rate.
 * `downloads`: a fixed number of downloads, because a fixed time would
 * cut off the last few. `streams`: HTTP/2 over TLS. `calls`: unary gRPC over HTTP/2 in cleartext. `handshakes`: a new
 * TLS connection without a ticket for every request. `resumptions`: the same with the client's latest ticket, if it has one.
 */
export type Traffic = 'requests' | 'steady' | 'downloads' | 'streams' | 'calls' | 'handshakes' | 'resumptions';

export interface Row {
  readonly name: string;
  readonly title: string;
  /** It is in the first table of the page. */
  readonly isHeadline?: true;
  readonly traffic: Traffic;
  readonly path: keyof typeof bodies;
  /** The gateways respond from their caches. */
  readonly cached?: true;
  readonly connections: number;
  /** Concurrent requests on each connection; more than one only with HTTP/2. */
  readonly streams: number;
  /** Level at which the gateway compresses. */
  readonly gzip?: number;
  readonly tls: 'none' | 'ecdsa' | 'rsa';
  /** The CPU of `own` is divided by that of `peer`. */
  readonly own: Peer;
  readonly peer: Peer;
  /** A ratio to another gateway depends on the machine, so it may have a goal but never a guard. */
  readonly target?: Limit;
  readonly p99Target?: number;
  /** Measured for comparison. */
  readonly others: readonly Peer[];
  /** Cores of the gateway. Load and origin are on core 0. */
  readonly cores: string;
}

export const headlinePeers = [nginx, envoy, traefik];

const plain = {
  traffic: 'requests',
  path: '/',
  connections: 64,
  streams: 1,
  tls: 'none',
  own: easegress,
  peer: nginx,
  others: [],
  cores: '1',
} as const;
const headline = { ...plain, isHeadline: true, others: [envoy, traefik] } as const;
const multiplexed = { ...headline, connections: 32, streams: 8 } as const;

export const browserRow: Row = {
  ...headline,
  name: 'browser',
  title: "a browser's request, saturated",
  path: browserPath,
};

export const steadyRow: Row = {
  ...headline,
  path: browserPath,
  name: 'steady',
  title: "a browser's request, 2,000 a second",
  traffic: 'steady',
  connections: 40,
};

export const baseRow: Row = {
  ...plain,
  name: 'base',
  title: 'a minimal request',
  others: [haproxy, caddy, httpProxy, nodeFloor],
};

export const rows: readonly Row[] = [
  browserRow,
  steadyRow,
  { ...multiplexed, name: 'http2', title: 'HTTP/2 over TLS', traffic: 'streams', tls: 'ecdsa' },
  {
    ...multiplexed,
    name: 'grpc',
    title: 'a unary gRPC call',
    traffic: 'calls',
    path: '/bench.Echo/Unary.call',
    peer: envoy,
    others: [nginx, traefik],
    target: 0.6,
  },
  {
    ...headline,
    name: 'download',
    title: 'a download of 10 MB',
    traffic: 'downloads',
    path: '/10m',
    connections: 8,
    target: 1.2,
  },
  {
    ...headline,
    name: 'ecdsa',
    title: 'a TLS handshake with P-256',
    traffic: 'handshakes',
    tls: 'ecdsa',
  },
  {
    ...headline,
    name: 'returning',
    title: 'a returning TLS client with RSA',
    traffic: 'resumptions',
    connections: 8,
    tls: 'rsa',
    target: 2.3,
  },
  baseRow,
  { ...plain, name: 'tls', title: 'HTTP/1.1 over TLS', tls: 'ecdsa' },
  { ...plain, name: 'crowd', title: '1,000 connections', connections: 1000, p99Target: 2 },
  { ...plain, name: 'cache-1k', title: 'cache hit of 1 KiB', path: '/1k', cached: true },
  { ...plain, name: 'file', title: 'file of 10 KB', path: '/10k' },
  { ...plain, name: 'gzip', title: 'gzip of 64 KiB at level 4', path: '/text', gzip: 4, target: 1.1 },
  {
    ...plain,
    name: 'annotations',
    title: 'Ingress with ten nginx annotations',
    path: annotatedPath,
  },
  { ...plain, name: 'login', title: 'a request with a session of OpenID Connect', peer: oauth2Proxy, target: 0.5 },
  {
    ...plain,
    name: 'function',
    title: 'inline function',
    path: functionPath,
    peer: workerdBehindNginx,
    target: 1.2,
  },
  {
    ...plain,
    name: 'workflow',
    title: 'three dependent calls as steps',
    path: '/team-3',
    own: withSteps,
    peer: withBuilders,
    target: 1,
  },
  // Both may use every core, including that of the load. Threads that shared one core would never contend with each other.
  {
    ...plain,
    name: 'threads',
    title: 'two data threads',
    own: easegressTwo,
    peer: easegressOne,
    target: { guard: 1.6 },
    cores: '0,1',
  },
];
