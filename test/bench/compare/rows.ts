// The rows of the bench that put load on gateways: what is requested, over how many connections, and from which
// gateways. Their bars are in bars.ts, and their results come from contest.ts. Memory and lookups have their own files.

import { caddy } from '../peers/caddy.ts';
import { easegress, easegressTwo } from '../peers/easegress.ts';
import { envoy } from '../peers/envoy.ts';
import { haproxy } from '../peers/haproxy.ts';
import { httpProxy } from '../peers/http-proxy.ts';
import { nginx } from '../peers/nginx.ts';
import type { Peer } from '../peers/peer.ts';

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
  readonly path: '/' | '/1k' | '/10k' | '/64k' | '/text' | '/10m' | '/bench.Echo/Unary.call';
  /** The gateways respond from their caches. */
  readonly cached?: true;
  readonly connections: number;
  /** Concurrent requests on each connection; more than one only with HTTP/2. */
  readonly streams: number;
  readonly hosts: number;
  /** Level at which the gateway compresses. */
  readonly gzip?: number;
  readonly tls: 'none' | 'ecdsa' | 'rsa';
  readonly peers: readonly Peer[];
  /** Cores of the gateway. Load and origin are on core 0. */
  readonly cores: string;
}

const servers = [nginx, haproxy, caddy, envoy, easegress];
const everybody = [...servers, httpProxy];

const plain = {
  traffic: 'requests',
  path: '/',
  connections: 64,
  streams: 1,
  hosts: 0,
  tls: 'none',
  peers: everybody,
  cores: '1',
} as const;

const cached = { ...plain, cached: true, peers: [nginx, easegress] } as const;

export const rows: readonly Row[] = [
  { ...plain, name: 'base', title: 'HTTP/1.1: 64 connections, 110-byte answers' },
  { ...plain, name: 'hosts', title: 'HTTP/1.1: 64 connections, 1,000 hosts', hosts: 1000 },
  { ...plain, name: 'tls', title: 'HTTP/1.1 over TLS, keep-alive', tls: 'ecdsa', peers: servers },
  { ...plain, name: 'file', title: 'FileServer: a file of 10 KB', path: '/10k', peers: [nginx, easegress] },
  { ...plain, name: 'large', title: 'HTTP/1.1: 64 KiB answers', path: '/64k' },
  {
    ...plain,
    name: 'download',
    title: 'HTTP/1.1: 10 MB answers, 8 connections',
    traffic: 'downloads',
    path: '/10m',
    connections: 8,
    peers: servers,
  },
  {
    ...plain,
    name: 'http2',
    title: 'HTTP/2 over TLS: 32 connections of 8 streams, 110-byte answers',
    traffic: 'streams',
    connections: 32,
    streams: 8,
    tls: 'ecdsa',
    peers: servers,
  },
  {
    ...plain,
    name: 'grpc',
    title: 'gRPC: unary calls, 32 connections of 8 streams, HTTP/2 in cleartext on both sides',
    traffic: 'calls',
    path: '/bench.Echo/Unary.call',
    connections: 32,
    streams: 8,
    peers: servers,
  },
  {
    ...plain,
    name: 'gzip',
    title: 'gzip at level 4: 64 KiB of JSON',
    path: '/text',
    gzip: 4,
    peers: [nginx, easegress],
  },
  { ...cached, name: 'cache-1k', title: 'Cache hits of 1 KiB', path: '/1k' },
  { ...cached, name: 'cache-64k', title: 'Cache hits of 64 KiB', path: '/64k' },
  { ...plain, name: 'crowd', title: 'HTTP/1.1: 1,000 connections, 110-byte answers', connections: 1000 },
  {
    ...plain,
    name: 'ecdsa',
    title: 'TLS handshakes, ECDSA P-256: a connection for every request, 64 at a time',
    traffic: 'handshakes',
    tls: 'ecdsa',
    peers: servers,
  },
  {
    ...plain,
    name: 'rsa',
    title: 'TLS handshakes, RSA 2048: a connection for every request, 64 at a time',
    traffic: 'handshakes',
    tls: 'rsa',
    peers: servers,
  },
  // Both may use every core, including that of the load if there are only two. Threads that shared one core would never
  // contend with each other.
  {
    ...plain,
    name: 'threads',
    title: 'One and two data threads, on two cores',
    peers: [easegress, easegressTwo],
    cores: '0,1',
  },
];
