// The rows of the bench that put load on gateways: what is requested, over how many connections, and from which
// gateways. Their results come from contest.ts.

import { caddy } from '../peers/caddy.ts';
import { easegress, easegressOne, easegressTwo } from '../peers/easegress.ts';
import { envoy } from '../peers/envoy.ts';
import { haproxy } from '../peers/haproxy.ts';
import { httpProxy } from '../peers/http-proxy.ts';
import { nginx, workerdBehindNginx } from '../peers/nginx.ts';
import { nodeFloor } from '../peers/node-floor.ts';
import { annotatedPath, functionPath, type Peer } from '../peers/peer.ts';
import { traefik } from '../peers/traefik.ts';
import type { bodies } from './origin.ts';

/**
 * `requests`: HTTP/1.1 on keep-alive connections. `downloads`: a fixed number of downloads, because a fixed time would
 * cut off the last few. `streams`: HTTP/2 over TLS. `calls`: unary gRPC over HTTP/2 in cleartext. `handshakes`: a new
 * TLS connection without a ticket for every request.
 */
export type Traffic = 'requests' | 'downloads' | 'streams' | 'calls' | 'handshakes';

export interface Row {
  readonly name: string;
  readonly title: string;
  readonly traffic: Traffic;
  readonly path: keyof typeof bodies;
  /** The gateways respond from their caches. */
  readonly cached?: true;
  readonly connections: number;
  /** Concurrent requests on each connection; more than one only with HTTP/2. */
  readonly streams: number;
  readonly hosts: number;
  /** Level at which the gateway compresses. */
  readonly gzip?: number;
  readonly tls: 'none' | 'ecdsa' | 'rsa';
  /** The CPU of `own` is divided by that of `peer`. */
  readonly own: Peer;
  readonly peer: Peer;
  readonly target: number;
  readonly p99Target?: number;
  /** Measured for comparison. */
  readonly others: readonly Peer[];
  /** Cores of the gateway. Load and origin are on core 0. */
  readonly cores: string;
}

const servers = [haproxy, envoy, caddy, traefik];

const plain = {
  traffic: 'requests',
  path: '/',
  connections: 64,
  streams: 1,
  hosts: 0,
  tls: 'none',
  own: easegress,
  peer: nginx,
  others: [haproxy],
  cores: '1',
} as const;
const local = { ...plain, others: [nodeFloor], target: 1.2 } as const;
const multiplexed = { ...plain, connections: 32, streams: 8 } as const;
const handshakes = { ...plain, traffic: 'handshakes', others: [envoy], target: 1.5 } as const;

export const baseRow: Row = {
  ...plain,
  name: 'base',
  title: 'HTTP/1.1',
  target: 1.25,
  others: [...servers, httpProxy, nodeFloor],
};

export const rows: readonly Row[] = [
  baseRow,
  { ...plain, name: 'tls', title: 'HTTP/1.1 over TLS', tls: 'ecdsa', target: 1.3, others: [haproxy, nodeFloor] },
  {
    ...plain,
    name: 'crowd',
    title: '1,000 connections',
    connections: 1000,
    target: 1.5,
    p99Target: 2,
    others: [nodeFloor],
  },
  { ...plain, name: 'hosts', title: '1,000 hosts', hosts: 1000, target: 1.6 },
  {
    ...multiplexed,
    name: 'http2',
    title: 'HTTP/2 over TLS, 32 × 8 streams',
    traffic: 'streams',
    tls: 'ecdsa',
    target: 1,
    others: servers,
  },
  {
    ...multiplexed,
    name: 'grpc',
    title: 'unary gRPC, 32 × 8 streams',
    traffic: 'calls',
    path: '/bench.Echo/Unary.call',
    peer: envoy,
    target: 0.6,
  },
  { ...plain, name: 'large', title: 'responses of 64 KiB', path: '/64k', target: 1.1 },
  {
    ...plain,
    name: 'download',
    title: 'responses of 10 MB, 8 connections',
    traffic: 'downloads',
    path: '/10m',
    connections: 8,
    target: 1.2,
    others: [envoy],
  },
  { ...handshakes, name: 'ecdsa', title: 'TLS handshake, P-256', tls: 'ecdsa' },
  { ...handshakes, name: 'rsa', title: 'TLS handshake, RSA 2048', tls: 'rsa' },
  { ...local, name: 'cache-1k', title: 'cache hit of 1 KiB', path: '/1k', cached: true },
  { ...local, name: 'cache-64k', title: 'cache hit of 64 KiB', path: '/64k', cached: true, others: [] },
  { ...local, name: 'file', title: 'file of 10 KB', path: '/10k' },
  { ...plain, name: 'gzip', title: 'gzip of 64 KiB at level 4', path: '/text', gzip: 4, target: 1.1, others: [] },
  {
    ...plain,
    name: 'annotations',
    title: 'Ingress with ten nginx annotations',
    path: annotatedPath,
    target: 1.3,
    others: [],
  },
  {
    ...plain,
    name: 'function',
    title: 'inline function',
    path: functionPath,
    peer: workerdBehindNginx,
    target: 1.2,
    others: [],
  },
  // Both may use every core, including that of the load. Threads that shared one core would never contend with each other.
  {
    ...plain,
    name: 'threads',
    title: 'two data threads',
    own: easegressTwo,
    peer: easegressOne,
    target: 1.1,
    others: [],
    cores: '0,1',
  },
];
