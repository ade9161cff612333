// The load generators: wrk for HTTP/1.1 rounds (closed loop, fixed time), h2load for HTTP/2, steady rates, handshakes
// and exact counts. wrk resumes TLS sessions, h2load never does. Both offer one cipher suite and one group only, so that all
// gateways do the same work. All run on core 0 beside the origin.

import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { median, quantile } from '../figures.ts';
import { annotatedPath, browserPath } from '../peers/peer.ts';
import type { Row } from './rows.ts';

export interface LoadResult {
  readonly requests: number;
  readonly perSecond: number;
  /** NaN if the generator does not report it. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Responses other than 2xx and 3xx. */
  readonly unexpected: number;
  readonly socketErrors: number;
}

export interface Target {
  readonly row: Row;
  readonly port: number;
  /** Folder for scripts and bodies. */
  readonly dir: string;
  /** Each request of wrk names one of these hosts. */
  readonly hosts?: readonly string[];
  readonly cookie?: string | undefined;
}

/** The cipher suite that clients offer to every gateway. */
export const cipherSuite = 'TLS_AES_128_GCM_SHA256';
export const keyGroup = 'X25519';

/** Loads the gateway for about `seconds`. */
export async function load(target: Target, seconds: number): Promise<LoadResult> {
  switch (target.row.traffic) {
    case 'requests':
    case 'resumptions':
      return wrk(target, seconds);
    case 'steady':
      return steadily(target, seconds);
    case 'streams':
    case 'calls':
      return h2load(target, ['-D', String(seconds), ...concurrency(target.row)]);
    case 'downloads':
      return h2load(target, ['-n', String(downloadsPerSecond * seconds), ...concurrency(target.row)]);
    case 'handshakes':
      return handshakes(target, seconds);
  }
}

/** About what any of the gateways handles in a second, so that all rounds have the same amount of work. */
const downloadsPerSecond = 60;

/** Sends exactly `count` requests; resolves to how many were answered 2xx. */
export async function exactly(count: number, target: Target): Promise<number> {
  const { row } = target;
  const connections = row.traffic === 'handshakes' ? count : Math.min(row.connections, 32, count);
  const args = ['-n', String(count), '-c', String(connections), '-m', String(row.streams)];
  const result = await h2load(target, args);
  return result.requests - result.unexpected - result.socketErrors;
}

async function wrk({ row, port, dir, hosts, cookie }: Target, seconds: number): Promise<LoadResult> {
  const args = ['-t', '1', '-c', String(row.connections), '-d', `${seconds}s`, '--timeout', '20s', '--latency'];
  if (hosts !== undefined) args.push('-s', hostScript(dir, hosts, row.path));
  if (row.path === annotatedPath) args.push('-H', 'Origin: https://shop.example');
  if (row.traffic === 'resumptions') args.push('-H', 'Connection: close');
  if (row.gzip !== undefined) args.push('-H', 'Accept-Encoding: gzip');
  return parseWrk(await runGenerator(['wrk', ...args, ...headerFlags(row, cookie), url(row, port)], dir));
}

export function parseWrk(text: string): LoadResult {
  const errors = /Socket errors: connect (\d+), read (\d+), write (\d+), timeout (\d+)/.exec(text);
  return {
    requests: Number(/(\d+) requests in/.exec(text)?.[1] ?? 0),
    perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(text)?.[1] ?? 0),
    p50Ms: toMs(/50%\s+([\d.]+\w+)/.exec(text)?.[1]),
    p99Ms: toMs(/99%\s+([\d.]+\w+)/.exec(text)?.[1]),
    unexpected: Number(/Non-2xx or 3xx responses: (\d+)/.exec(text)?.[1] ?? 0),
    socketErrors: (errors?.slice(1) ?? []).reduce((sum, value) => sum + Number(value), 0),
  };
}

function toMs(text: string | undefined): number {
  const value = Number.parseFloat(text ?? '');
  if (text === undefined || Number.isNaN(value)) return Number.NaN;
  if (text.endsWith('us')) return value / 1000;
  return text.endsWith('ms') ? value : value * 1000;
}

async function h2load({ row, port, dir, cookie }: Target, args: readonly string[]): Promise<LoadResult> {
  const version = row.traffic === 'streams' || row.traffic === 'calls' ? [] : ['--h1'];
  const text = await runGenerator(
    ['h2load', '-t', '1', ...version, ...call(row, dir), ...headerFlags(row, cookie), ...args, url(row, port)],
    dir,
  );
  const result = parseH2load(text);
  if (row.traffic === 'streams' && !/^Application protocol: h2$/m.test(text))
    throw new Error(`no HTTP/2 was agreed on:\n${text}`);
  return result;
}

export function parseH2load(text: string): LoadResult {
  const counts = /(\d+) done, (\d+) succeeded, (\d+) failed, (\d+) errored, (\d+) timeout/.exec(text);
  const [done = 0, succeeded = 0] = (counts?.slice(1) ?? []).map(Number);
  const good = Number(/status codes: (\d+) 2xx/.exec(text)?.[1] ?? 0);
  return {
    requests: done,
    perSecond: Number(/([\d.]+) req\/s/.exec(text)?.[1] ?? 0),
    p50Ms: Number.NaN,
    p99Ms: Number.NaN,
    unexpected: succeeded - good,
    socketErrors: done - succeeded,
  };
}

/** Each connection sends 50 requests a second. They start 3 ms apart, so that their requests do not arrive in bursts. */
async function steadily(target: Target, seconds: number): Promise<LoadResult> {
  const { connections } = target.row;
  const perConnection = 50;
  const log = path.join(target.dir, `latencies-${target.port}`);
  const pace = [`--clients=${connections}`, '--rate=1', '--rate-period=3ms', `--rps=${perConnection}`];
  const result = await h2load(target, [
    ...pace,
    `--requests=${connections * perConnection * seconds}`,
    `--log-file=${log}`,
  ]);
  const lines = readFileSync(log, 'utf8').trim().split('\n');
  rmSync(log);
  const latencies = lines.map((line) => Number(line.split('\t')[2]) / 1000);
  return { ...result, p50Ms: median(latencies), p99Ms: quantile(latencies, 0.99) };
}

/** Bursts of new connections with one request each, one burst after the other. */
async function handshakes(target: Target, seconds: number): Promise<LoadResult> {
  const count = String(target.row.connections);
  const began = performance.now();
  const sum = { requests: 0, unexpected: 0, socketErrors: 0 };
  while (performance.now() - began < seconds * 1000) {
    const burst = await h2load(target, ['-n', count, '-c', count]);
    sum.requests += burst.requests;
    sum.unexpected += burst.unexpected;
    sum.socketErrors += burst.socketErrors;
  }
  const perSecond = (sum.requests * 1000) / (performance.now() - began);
  return { ...sum, perSecond, p50Ms: Number.NaN, p99Ms: Number.NaN };
}

function concurrency({ connections, streams }: Row): string[] {
  return ['-c', String(connections), '-m', String(streams)];
}

/** A gRPC call is a POST with a framed message. It requests trailers, as every gRPC client does. */
function call(row: Row, dir: string): string[] {
  if (row.traffic !== 'calls') return [];
  const file = path.join(dir, 'call');
  writeOnce(file, grpcMessage('ask'));
  return ['-d', file, '-H', 'content-type: application/grpc', '-H', 'te: trailers'];
}

/** An uncompressed message with one text field. */
export function grpcMessage(text: string): Buffer {
  const field = Buffer.concat([Buffer.from([0x0a, text.length]), Buffer.from(text)]);
  return Buffer.concat([Buffer.from([0, 0, 0, 0, field.length]), field]);
}

function url(row: Row, port: number): string {
  return `${row.tls === 'none' ? 'http' : 'https'}://127.0.0.1:${port}${row.path}`;
}

export const browserHeaders = [
  'User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/150.0.0.0 Safari/537.36',
  'Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8',
  'Accept-Language: en-GB,en;q=0.9',
  'Accept-Encoding: gzip, deflate, br, zstd',
  'Referer: https://shop.example/products',
  'Sec-Fetch-Site: same-origin',
  'Sec-Fetch-Mode: cors',
  'Sec-Fetch-Dest: empty',
  `Cookie: session=${'c'.repeat(400)}`,
];

function headerFlags(row: Row, cookie: string | undefined): string[] {
  if (cookie !== undefined) return ['-H', `Cookie: ${cookie}`];
  return row.path === browserPath ? browserHeaders.flatMap((header) => ['-H', header]) : [];
}

/** Writing the file again would empty it for a moment, while another generator may be reading it. */
function writeOnce(file: string, content: string | Buffer): void {
  if (!existsSync(file)) writeFileSync(file, content);
}

function hostScript(dir: string, hosts: readonly string[], target: string): string {
  const file = path.join(dir, 'hosts.lua');
  const names = hosts.map((name) => `"${name}"`);
  writeFileSync(
    file,
    `local hosts = { ${names.join(', ')} }
local requests, turn = {}, 0
function init()
  for i, host in ipairs(hosts) do requests[i] = wrk.format("GET", "${target}", { Host = host }) end
end
function request()
  turn = turn * 1103515245 % 2147483648 + 12345
  return requests[turn % #requests + 1]
end
`,
  );
  return file;
}

export function runGenerator(command: readonly string[], dir: string): Promise<string> {
  const options = { timeout: 120_000, maxBuffer: 1 << 24, env: { ...process.env, OPENSSL_CONF: tlsOffer(dir) } };
  return new Promise((resolve, reject) => {
    execFile('taskset', ['-c', '0', ...command], options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${command[0]}: ${error.message}\n${stderr}`));
    });
  });
}

/** wrk has no flags for TLS: both generators read OpenSSL's own settings. */
function tlsOffer(dir: string): string {
  const file = path.join(dir, 'openssl.cnf');
  const lines = ['MinProtocol = TLSv1.3', `Ciphersuites = ${cipherSuite}`, `Groups = ${keyGroup}`];
  writeOnce(
    file,
    `openssl_conf = start\n[start]\nssl_conf = kinds\n[kinds]\nsystem_default = offer\n[offer]\n${lines.join('\n')}\n`,
  );
  return file;
}
