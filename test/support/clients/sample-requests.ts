// Runs the requests that the samples in config/samples/filters and config/samples/cookbook list in their first comment. The
// README of the filters' samples describes the format.

import { request as askPlainly, type IncomingMessage } from 'node:http';
import { request as askSecurely } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect } from 'vitest';
import { type Mirrored, readMirrored } from '../servers/mirror.ts';

export interface SampleRequest {
  /** The command line. */
  readonly text: string;
  /** Expectations, one per line. */
  readonly facts: readonly string[];
}

export function sampleRequests(yaml: string): SampleRequest[] {
  const found: { text: string; facts: string[] }[] = [];
  for (const line of yaml.slice(0, yaml.search(/^[^#]/m)).split('\n')) {
    const [, indent = '', text = ''] = /^#( +)(.*)$/.exec(line) ?? [];
    if (indent.length === 3) found.push({ text, facts: [] });
    else if (indent.length === 5) found.at(-1)?.facts.push(text);
  }
  return found;
}

export interface SampleResponse {
  readonly status: number;
  readonly headers: NodeJS.Dict<string[]>;
  readonly body: string;
}

export interface CommandPlace {
  /** Maps each port in the sample to the actual port. */
  readonly ports: ReadonlyMap<string, number>;
  /** Reads a file that the command refers to. */
  readonly file: (name: string) => string;
}

/** Runs a command line as curl would. */
export async function runCommand(text: string, { ports, file }: CommandPlace): Promise<SampleResponse> {
  const words = [...text.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? '');
  const start = words.indexOf('curl');
  const piped = start === 0 ? null : outputOf(words.slice(0, start));
  const call = { method: '', url: '', body: piped, headers: [] as string[], cert: '', unpack: false, proxy: '' };
  const args = words.slice(start + 1);
  for (let word = args.shift(); word !== undefined; word = args.shift()) {
    if (word === '-H') call.headers.push(args.shift() ?? '');
    else if (word === '-u')
      call.headers.push(`Authorization: Basic ${Buffer.from(args.shift() ?? '').toString('base64')}`);
    else if (word === '-x') call.proxy = args.shift() ?? '';
    else if (word === '-X') call.method = args.shift() ?? '';
    else if (word === '-d') call.body = Buffer.from(args.shift() ?? '');
    else if (word === '--cert') call.cert = file(args.shift() ?? '');
    else if (word === '--compressed') call.unpack = true;
    else if (word === '--data-binary') expect(args.shift()).toBe('@-');
    else if (word.startsWith('http')) call.url = word;
    else expect(['-i', '-k']).toContain(word);
  }
  const url = new URL(call.url);
  if (call.proxy !== '') url.port = String(ports.get(url.port));
  const headers: Record<string, string> = { Host: url.host };
  if (call.body !== null) {
    headers['Content-Type'] = 'application/x-www-form-urlencoded';
    headers['Content-Length'] = String(call.body.length);
  }
  if (call.unpack) headers['Accept-Encoding'] = 'gzip';
  for (const header of call.headers) headers[header.slice(0, header.indexOf(':'))] = header.replace(/^[^:]*: */, '');
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = {
      host: '127.0.0.1',
      port: ports.get(call.proxy === '' ? url.port : new URL(call.proxy).port),
      method: call.method || (call.body === null ? 'GET' : 'POST'),
      path: call.proxy === '' ? call.url.slice(call.url.indexOf('/', 8)) : url.href,
      headers,
      agent: false,
    };
    const tls = { servername: url.hostname, rejectUnauthorized: false, cert: call.cert, key: call.cert };
    const sent = url.protocol === 'https:' ? askSecurely({ ...options, ...tls }) : askPlainly(options);
    sent.on('response', resolve).on('error', reject).end(call.body);
  });
  const bytes = await buffer(response);
  const packed = call.unpack && response.headers['content-encoding'] === 'gzip';
  return {
    status: response.statusCode ?? 0,
    headers: response.headersDistinct,
    body: (packed ? gunzipSync(bytes) : bytes).toString(),
  };
}

/** The output of the commands in front of curl. */
function outputOf(words: readonly string[]): Buffer {
  if (words[0] === 'head') {
    expect(words).toEqual(['head', '-c', words[2], '/dev/zero', '|']);
    return Buffer.alloc(Number(words[2]));
  }
  expect(words).toEqual(['echo', words[1], '|', 'gzip', '|']);
  return gzipSync(`${words[1]}\n`);
}

export function expectFacts({ status, headers, body }: SampleResponse, facts: readonly string[]): void {
  const stated = facts.find((fact) => /^\d{3}$/.test(fact)) ?? '200';
  expect(status, body).toBe(Number(stated));
  for (const fact of facts) {
    const [, text = ''] = /^(?:server gets )?(?:body )?(.*)$/.exec(fact) ?? [];
    if (fact === stated) continue;
    if (fact.startsWith('from server ')) expect(headers['x-server']).toEqual([fact.slice(12)]);
    else if (fact.startsWith('server gets ')) expectSent(received(body), fact.slice(12), text);
    else if (fact.startsWith('body ')) expect(body.trimEnd()).toBe(text);
    else if (fact === 'no body') expect(body).toBe('');
    else expectHeader(headers, text);
  }
}

/** What test/support/servers/echo-upstream.ts or mirror.ts says in its response. */
function received(body: string): Mirrored {
  if (!body.startsWith('{')) return readMirrored(body);
  const echo = JSON.parse(body) as Omit<Mirrored, 'body'> & Partial<Mirrored>;
  return { ...echo, body: echo.body ?? '' };
}

function expectSent({ method, url, headers, body }: Mirrored, fact: string, text: string): void {
  const [, bytes] = /^(\d+) bytes$/.exec(fact) ?? [];
  if (bytes !== undefined) expect(Buffer.byteLength(body)).toBe(Number(bytes));
  else if (fact.startsWith('body ')) expect(body.trimEnd()).toBe(text);
  else if (/^[A-Z]+ \//.test(fact)) expect(`${method} ${url}`).toBe(fact);
  else expectHeader(Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, [value]])), fact);
}

function expectHeader(headers: NodeJS.Dict<string[]>, fact: string): void {
  const [, absent] = /^no ([\w-]+)$/.exec(fact) ?? [];
  const [, name = '', value = ''] = /^([\w-]+): (.*)$/.exec(fact) ?? [];
  if (absent !== undefined) expect(headers).not.toHaveProperty([absent.toLowerCase()]);
  else expect([name, headers[name.toLowerCase()]?.join(', ')]).toEqual([name, value]);
}
