// Runs every kind of HTTP filter against exchanges other than a GET with a complete 200: alone, with the cache and with
// compression. Each test sends its requests to all filters at once, and lists the filters that break the rule.

import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { createGunzip, gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  type Call,
  type Client,
  type Protocol,
  protocols,
  type Question,
  type Reply,
} from '#test/support/suites/filter-contract/clients.ts';
import { firstEvent, lastEvent, modified, page, Servers } from '#test/support/suites/filter-contract/servers.ts';
import {
  companions,
  httpKinds,
  proxyTo,
  sampleOf,
  type Subject,
  subjectsOf,
} from '#test/support/suites/filter-contract/subjects.ts';
import { get } from '#test/support/clients/answers.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const settings = ['alone', 'cached', 'compressed'] as const;
/** For filters that identify or count: in a parallel branch, on the client's request or on a copy of it. */
const branchSettings = ['branch', 'copy'] as const;
type Setting = (typeof settings)[number] | (typeof branchSettings)[number];

const rest = new AsyncDisposableStack();
const servers = new Servers();
const sessions = new Map<string, string>();
let subjects: Subject[] = [];
let world: World;
let port = 0;
let securePort = 0;
let paths = 0;

const hostOf = ({ name }: Subject, setting: Setting): string => `${name.toLowerCase().replaceAll(' ', '-')}-${setting}`;

function identifiesOrCounts({ filter, after, forwards }: Subject): boolean {
  const schema = filterSchemas.get(String(filter['kind']));
  return (schema?.identifies === true || schema?.role === 'guard') && after !== true && !forwards;
}

function pipelineOf(subject: Subject, setting: Setting): ReturnType<typeof pipeline> {
  const proxy = { name: 'proxy', kind: 'Proxy', ...proxyTo(servers.ports) };
  const own = subject.forwards
    ? [subject.filter]
    : subject.after === true
      ? [proxy, subject.filter]
      : [subject.filter, proxy];
  let filters: Readonly<Record<string, unknown>>[] = [...own, ...(subject.others ?? [])];
  const flow = [...(subject.flow ?? own.map(({ name }) => ({ filter: name })))];
  if (setting === 'branch' || setting === 'copy') {
    flow[0] = { parallel: { branches: [[{ filter: 'it', namespace: setting === 'copy' ? 'copy' : 'DEFAULT' }]] } };
  } else if (setting === 'cached') {
    filters.push({ name: 'added', kind: 'Cache', memoryCache: {} });
    flow.unshift({ filter: 'added' });
  } else if (setting === 'compressed' && filters.some(({ kind }) => kind === 'Proxy')) {
    filters = filters.map((filter) => (filter['kind'] === 'Proxy' ? { ...filter, compression: {} } : filter));
  } else if (setting === 'compressed') {
    filters.push({ name: 'added', kind: 'ResponseAdaptor', compress: 'gzip' });
    flow.push({ filter: 'added' });
  }
  return pipeline(hostOf(subject, setting), filters, { flow });
}

beforeAll(async () => {
  rest.use(await servers.start());
  port = await reservePort();
  subjects = subjectsOf(servers.ports, await reservePort());
  const all = subjects.flatMap((subject) =>
    [...settings, ...(identifiesOrCounts(subject) ? branchSettings : [])].map((setting) => [subject, setting] as const),
  );
  const rules = all.map((one) => ({ host: hostOf(...one), paths: [{ backend: hostOf(...one) }] }));
  const { objects, files } = companions();
  const site = object('HTTPServer', 'site', { address: '127.0.0.1', port, rules });
  securePort = await reservePort();
  const tls = inline(testAuthority('contract').server('a.test'), { http3: true });
  const secure = object('HTTPServer', 'secure', { address: '127.0.0.1', port: securePort, rules, ...tls });
  const manifests = {
    ...files,
    'site.yaml': manifest(site, secure, ...objects, ...all.map((one) => pipelineOf(...one))),
  };
  world = rest.use(
    await startWorld({
      manifests,
      operatorFlags: { 'ingress-ports': `${await reservePort()},${await reservePort()}` },
    }),
  );
  await world.until('the function is ready', () => world.condition('FunctionSpec sum', 'Ready').status === 'True');
  for (const one of all)
    if (one[0].logsIn === true && one[1] !== 'copy') sessions.set(hostOf(...one), await logIn(hostOf(...one)));
});

afterAll(() => rest.disposeAsync());

/** Returns the cookies of a session. */
async function logIn(host: string): Promise<string> {
  const cookies = (lines: string[] = []): string => lines.map((line) => line.split(';')[0]).join('; ');
  const ask = (target: string, cookie = '') =>
    world.ask(port, `GET ${target} HTTP/1.1\r\nHost: ${host}\r\nCookie: ${cookie}\r\n\r\n`);
  const start = await world.untilAnswer(
    'the provider is known',
    () => ask('/'),
    ({ status }) => status === 302,
  );
  const provider = await fetch(start.headers.get('location')?.join() ?? '', { redirect: 'manual' });
  const back = new URL(provider.headers.get('location') ?? '');
  const end = await ask(back.pathname + back.search, cookies(start.headers.get('set-cookie')?.slice()));
  return cookies(end.headers.get('set-cookie')?.filter((line) => !/^[^=]+=;/.test(line)));
}

/** One filter in one setting, with a URL that has not been requested yet. */
class Trial {
  readonly subject: Subject;
  readonly path: string;
  readonly another: (scene: string) => Trial;
  private readonly question: Pick<Question, 'host' | 'headers'>;
  private readonly send: (question: Question) => Call;

  constructor(subject: Subject, setting: Setting, scene: string, send: Trial['send']) {
    const host = hostOf(subject, setting);
    const cookie = sessions.get(host);
    const accepted = setting === 'compressed' || scene === 'packed' ? 'gzip' : 'identity';
    this.subject = subject;
    this.path = `/${scene}/${paths++}`;
    this.question = { host, headers: { 'accept-encoding': accepted, ...subject.headers, ...(cookie && { cookie }) } };
    this.send = send;
    this.another = (other) => new Trial(subject, setting, other, send);
  }

  open(method: string, headers: Question['headers'] = {}): Call {
    return this.send({ ...this.question, method, path: this.path, headers: { ...this.question.headers, ...headers } });
  }

  start(method = 'GET', headers: Question['headers'] = {}): Call {
    const call = this.open(method, headers);
    call.upload.end();
    return call;
  }

  async ask(method = 'GET', headers: Question['headers'] = {}): Promise<Whole> {
    return whole(await this.start(method, headers).reply, method);
  }

  /** The filter's own response if it has one, and otherwise the given response. */
  expected(status: number, body: string): [status: number, text: string] {
    const { answers } = this.subject;
    return [answers?.status ?? status, answers?.body ?? body];
  }

  /** A plain GET, which also fills the cache. */
  async page(): Promise<Whole> {
    const full = await this.ask();
    expect(gist(full)).toEqual(this.expected(200, this.subject.page ?? page));
    return full;
  }
}

interface Whole extends Pick<Reply, 'status' | 'headers'> {
  readonly bytes: Buffer;
  /** Decompressed. */
  readonly text: string;
}

async function whole({ status, headers, body }: Reply, method = 'GET'): Promise<Whole> {
  const bytes = await buffer(body);
  const hasBody = method !== 'HEAD' && status !== 304;
  if (hasBody) expect(Number(headers['content-length'] ?? bytes.length), 'Content-Length').toBe(bytes.length);
  const isPacked = hasBody && headers['content-encoding'] === 'gzip';
  return { status, headers, bytes, text: (isPacked ? gunzipSync(bytes) : bytes).toString() };
}

const gist = ({ status, text: body }: Whole): unknown[] => [status, body];

function decoded({ headers, body }: Reply): Readable {
  return headers['content-encoding'] === 'gzip' ? body.pipe(createGunzip()).on('error', () => {}) : body;
}

/** Returns once `length` bytes have arrived, and leaves the rest unread. */
async function take(stream: Readable, length: number): Promise<string> {
  for (;;) {
    const bytes = stream.read(length) as Buffer | null;
    if (bytes !== null) return bytes.toString('latin1');
    await once(stream, 'readable');
  }
}

interface Scenario {
  readonly rule: string;
  readonly scene: string;
  readonly needs?: 'upgrades' | 'carriesGrpc';
  readonly check: (trial: Trial) => Promise<void>;
}

const scenarios: readonly Scenario[] = [
  {
    rule: 'HEAD describes what GET returns',
    scene: 'page',
    async check(trial) {
      const [first, full, again] = [await trial.ask('HEAD'), await trial.page(), await trial.ask('HEAD')];
      for (const { status, headers, text: body } of [first, again]) {
        expect([status, body, headers['content-type']]).toEqual([full.status, '', full.headers['content-type']]);
        // Compression may skip a HEAD response, which then describes the uncompressed body.
        const length = headers['content-encoding'] === undefined ? Buffer.byteLength(full.text) : full.bytes.length;
        expect(Number(headers['content-length'] ?? length), 'Content-Length').toBe(length);
      }
    },
  },
  {
    rule: 'a 101 opens a tunnel in both directions',
    scene: 'page',
    needs: 'upgrades',
    async check(trial) {
      const key = { 'sec-websocket-version': '13', 'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==' };
      const reply = await trial.start('GET', { connection: 'Upgrade', upgrade: 'websocket', ...key }).reply;
      expect(reply.status).toBe(trial.subject.upgrade ?? trial.expected(101, '')[0]);
      if (reply.tunnel === undefined) {
        await whole(reply);
        return;
      }
      expect(reply.headers).not.toHaveProperty('content-encoding');
      reply.tunnel.write('\x81\x82\0\0\0\0hi', 'latin1');
      expect(await take(reply.body, 4)).toBe('\x81\x02ho');
      reply.tunnel.destroy();
    },
  },
  {
    rule: 'a 204 stays empty',
    scene: 'empty',
    async check(trial) {
      for (const answer of [await trial.ask(), await trial.ask()]) {
        expect(gist(answer)).toEqual(trial.expected(204, ''));
        if (answer.status === 204) expect(answer.headers).not.toHaveProperty('content-encoding');
      }
    },
  },
  {
    rule: 'a range gets its part of the body, or all of it',
    scene: 'page',
    async check(trial) {
      const range = { range: 'bytes=5-' };
      const [first, full, again] = [await trial.ask('GET', range), await trial.page(), await trial.ask('GET', range)];
      const source = trial.subject.editsPlainOnly === true ? page : full.text;
      for (const { status, headers, text: body } of [first, again]) {
        const got = [status, body, headers['content-range']];
        if (status === 206)
          expect(got).toEqual([206, source.slice(5), `bytes 5-${source.length - 1}/${source.length}`]);
        else expect(got).toEqual([full.status, full.text, undefined]);
      }
      if (isTransparent(trial.subject)) expect(first.status).toBe(206);
    },
  },
  {
    rule: 'a 304 agrees with the copy that the client has',
    scene: 'page',
    async check(trial) {
      const since = await trial.ask('GET', { 'if-modified-since': modified });
      const full = await trial.page();
      const { etag } = full.headers;
      const matching = await trial.ask('GET', { 'if-none-match': etag ?? '"other"' });
      for (const { status, text: body } of [since, matching])
        expect([status, body]).toEqual(status === 304 ? [304, ''] : [full.status, full.text]);
      if (isTransparent(trial.subject)) expect([since.status, matching.status]).toEqual([304, 304]);
      if (matching.status !== 304) return;
      expect(matching.headers.etag).toBe(etag);
      expect([undefined, full.headers['content-encoding']]).toContain(matching.headers['content-encoding']);
    },
  },
  {
    rule: 'a compressed body arrives intact',
    scene: 'packed',
    async check(trial) {
      const { editsPlainOnly = false, page: edited = page } = trial.subject;
      for (const answer of [await trial.ask(), await trial.ask()])
        expect(gist(answer)).toEqual(trial.expected(200, editsPlainOnly ? page : edited));
    },
  },
  {
    rule: 'an event arrives before the next one is sent',
    scene: 'events',
    async check(trial) {
      const { answers, readsResponse = false } = trial.subject;
      const { reply } = trial.start('GET', { accept: 'text/event-stream' });
      if (answers !== undefined) return expect(gist(await whole(await reply))).toEqual(trial.expected(0, ''));
      const { finish } = await servers.visit(trial.path);
      if (readsResponse) finish();
      const events = decoded(await reply);
      expect(await take(events, firstEvent.length)).toBe(firstEvent);
      if (!readsResponse) finish();
      expect(await text(events)).toBe(lastEvent);
    },
  },
  {
    rule: 'a gRPC call streams both ways and keeps its status',
    scene: 'grpc',
    needs: 'carriesGrpc',
    async check(trial) {
      const { answers, readsRequest = false, readsResponse = false } = trial.subject;
      const message = '\0\0\0\0\x02hi';
      const { upload, reply } = trial.open('POST', { 'content-type': 'application/grpc', te: 'trailers' });
      upload.write(message);
      if (readsRequest || readsResponse || answers !== undefined) upload.end();
      const { status, headers, body, trailers } = await reply;
      if (answers !== undefined) {
        // An answer that is not gRPC must not look like a call that succeeded.
        await buffer(body);
        return expect({ ...headers, ...trailers() }['grpc-status']).not.toBe('0');
      }
      expect([status, headers['content-encoding'], await take(body, message.length)]).toEqual([
        200,
        undefined,
        message,
      ]);
      upload.end();
      expect([await text(body), trailers()['grpc-status']]).toEqual(['', '0']);
    },
  },
  {
    rule: 'a refusal arrives before the upload ends',
    scene: 'upload',
    async check(trial) {
      const { upload, reply, leave } = trial.open('POST', { 'content-length': '2000' });
      upload.write('x'.repeat(1000));
      if (trial.subject.readsRequest === true) upload.end('x'.repeat(1000));
      const { upload: status, uploadBody = '' } = trial.subject;
      expect(gist(await whole(await reply))).toEqual(
        status === undefined ? trial.expected(413, 'too large') : [status, uploadBody],
      );
      if (!upload.writableEnded) leave();
    },
  },
  ...['silent', 'events'].map((scene): Scenario => ({
    rule: `a client that leaves ${scene === 'silent' ? 'before the response' : 'during it'} ends the server's request`,
    scene,
    async check(trial) {
      const { answers, readsResponse = false } = trial.subject;
      const { reply, leave } = trial.start('GET', { accept: 'text/event-stream' });
      reply.catch(() => {});
      if (answers !== undefined) {
        leave();
        return expect(gist(await trial.ask())).toEqual(trial.expected(0, ''));
      }
      const { closed } = await servers.visit(trial.path);
      // A filter that buffers the stream sends nothing, so wait for another request to give the stream time to start.
      if (scene === 'events') await (readsResponse ? trial.another('page').page() : reply);
      leave();
      await closed;
    },
  })),
];

/** Such a filter has no reason to strip the client's range and conditional headers. */
function isTransparent({ answers, page: edited, readsResponse }: Subject): boolean {
  return answers === undefined && edited === undefined && readsResponse === undefined;
}

async function failuresOf(
  { scene, check }: Scenario,
  send: Trial['send'],
  tried: readonly Setting[],
): Promise<string[]> {
  const hung = once(AbortSignal.timeout(60_000), 'abort').then(() => 'it hangs');
  const failures = [];
  for (const setting of tried) {
    const outcomes = subjects.map(async (subject) => {
      const checked = check(new Trial(subject, setting, scene, send)).then(() => '', describeError);
      const failure = await Promise.race([checked, hung]);
      return failure === '' ? [] : [`${subject.name}, ${setting}: ${failure}`];
    });
    failures.push(...outcomes);
  }
  return (await Promise.all(failures)).flat();
}

function carries(protocol: Protocol, { needs }: Scenario): boolean {
  return needs === undefined || protocol[needs];
}

function describeError(error: Error & { actual?: unknown }): string {
  return `${error.message} ${JSON.stringify(error.actual) ?? ''}`;
}

describe('every kind of HTTP filter', () => {
  it('has a sample', () => {
    expect(httpKinds.filter((kind) => sampleOf(kind) === undefined)).toEqual([]);
  });

  it('is accepted in each setting', () => {
    const findings = [...world.control.statuses.all.values()].flatMap(({ diagnostics }) => diagnostics);
    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  });
});

describe.each(protocols)('over $name', (protocol) => {
  let client: Client;
  beforeAll(
    async () => void (client = rest.use(await protocol.connect(protocol.isSecure === true ? securePort : port))),
  );

  const possible = scenarios.filter((scenario) => carries(protocol, scenario));
  it.each(possible.map((scenario) => [scenario.rule, scenario] as const))('%s', async (_, scenario) => {
    // Filters are protocol-independent, so only one protocol that can carry the scenario runs all settings.
    const isFirst = protocol === protocols.find((each) => carries(each, scenario));
    expect(await failuresOf(scenario, client.open, isFirst ? settings : ['compressed'])).toEqual([]);
  });

  it('the cache and compression are in effect behind each filter that forwards', async () => {
    const behind = subjects.filter(({ answers, forwards }) => answers === undefined && !forwards);
    const idle = behind.map(async (subject) => {
      const cached = await new Trial(subject, 'cached', 'page', client.open).page();
      const compressed = await new Trial(subject, 'compressed', 'page', client.open).page();
      return 'cache-status' in cached.headers && compressed.headers['content-encoding'] === 'gzip'
        ? []
        : [subject.name];
    });
    expect((await Promise.all(idle)).flat()).toEqual([]);
  });
});

it('a filter that identifies or counts admits the same requests in a parallel branch', async () => {
  for (const subject of subjects.filter(identifiesOrCounts)) {
    for (const hasCredentials of [true, false]) {
      const statusIn = async (setting: Setting): Promise<number> => {
        const host = hostOf(subject, setting);
        const headers = hasCredentials ? { ...subject.headers, cookie: sessions.get(host) ?? 'a=b' } : {};
        const fields = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}`);
        return (await world.ask(port, get(`/page/${paths++}`, host, ...fields))).status;
      };
      const alone = await statusIn('alone');
      expect([subject.name, await statusIn('branch')]).toEqual([subject.name, alone]);
      // A login cannot redirect the client from another namespace, so nobody has a session there.
      const passes = alone === 200 && subject.logsIn !== true;
      expect([subject.name, (await statusIn('copy')) === 200]).toEqual([subject.name, passes]);
    }
  }
});
