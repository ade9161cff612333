// Tests the webhook over real sockets: what an unverified client may send, and which resources it can hold.

import { once } from 'node:events';
import { Agent, request, type RequestOptions } from 'node:https';
import { describe, expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { optionsOf } from '#test/support/extensions.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { validateAdmission } from './validate.ts';
import { startWebhook, webhookBounds, webhookPath, type Webhook, type WebhookOptions } from './server.ts';

const authority = testAuthority('operator');

function start(options: Partial<WebhookOptions> = {}): Promise<Webhook> {
  return startWebhook({
    address: { host: '127.0.0.1', port: 0 },
    certificate: () => authority.server('127.0.0.1'),
    validateAdmission: (asked, proven) =>
      validateAdmission(asked, {
        find: () => undefined,
        compiler: optionsOf(),
        compiled: { lostHosts: () => [], preview: () => null },
        mayRevealNames: proven,
      }),
    proof: () => 'proof',
    clock: new FakeClock(),
    log: logTo(() => undefined),
    ...options,
  });
}

interface Answer {
  readonly status: number;
  readonly body: {
    readonly response?: { readonly uid: string; readonly allowed: boolean; readonly warnings?: readonly string[] };
  };
  readonly serial: string;
}

type Options = Omit<RequestOptions, 'headers'> & { readonly headers?: Readonly<Record<string, number>> };

function open({ port }: Webhook, options: Options = {}) {
  const headers = { 'content-type': 'application/json', ...options.headers };
  return request({
    host: '127.0.0.1',
    port,
    path: `${webhookPath}/proof`,
    method: 'POST',
    ca: authority.ca,
    agent: false,
    ...options,
    headers,
  });
}

function send(webhook: Webhook, body: string, options: Options = {}): Promise<Answer> {
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  const sent = open(webhook, options);
  sent.on('error', reject);
  sent.on('response', (response) => {
    let text = '';
    const { serialNumber: serial } = (
      response.socket as unknown as { getPeerCertificate(): { serialNumber: string } }
    ).getPeerCertificate();
    response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    response.on('end', () =>
      resolve({
        status: response.statusCode ?? 0,
        body: text === '' ? {} : (JSON.parse(text) as Answer['body']),
        serial,
      }),
    );
  });
  sent.end(body);
  return promise;
}

function review(spec: unknown, changes: Record<string, unknown> = {}): string {
  return JSON.stringify({
    apiVersion: 'admission.k8s.io/v1',
    kind: 'AdmissionReview',
    request: {
      uid: 'uid-1',
      kind: { group: 'easegress.megaease.com', version: 'v1alpha1', kind: 'HTTPServer' },
      operation: 'CREATE',
      name: 'web',
      namespace: 'team',
      object: { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'HTTPServer', metadata: { name: 'web' }, spec },
      ...changes,
    },
  });
}

describe('the webhook', () => {
  it('answers a review with its uid, and denies an invalid object', async () => {
    await using webhook = await start();
    const good = await send(webhook, review({ port: 80 }));
    expect(good).toMatchObject({ status: 200, body: { response: { uid: 'uid-1', allowed: true } } });
    const bad = await send(webhook, review({ port: 80, ruels: [] }));
    expect(bad).toMatchObject({
      status: 200,
      body: {
        kind: 'AdmissionReview',
        response: {
          allowed: false,
          status: { code: 422, reason: 'Invalid', details: { kind: 'HTTPServer', name: 'web' } },
        },
      },
    });
    expect(webhook.counts).toMatchObject({ allowed: 1, denied: 1, malformed: 0 });
  });

  it.each<[string, string]>([
    ['nothing', ''],
    ['no JSON', '{'],
    ['a list', '[]'],
    ['null', 'null'],
    ['a review without a request', '{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}'],
    ['a review of another version', review({}).replace('k8s.io/v1"', 'k8s.io/v1beta1"')],
    ['an operation that there is not', review({}, { operation: 'WRITE' })],
    ['an object that is none', review({}, { object: 'x' })],
    ['no uid', review({}, { uid: '' })],
  ])('responds with 400 to %s, and keeps serving', async (_, body) => {
    await using webhook = await start();
    expect((await send(webhook, body)).status).toBe(400);
    expect(webhook.counts).toMatchObject({ malformed: 1, failed: 0 });
    expect((await send(webhook, review({ port: 80 }))).status).toBe(200);
  });

  it.each<[string, string]>([
    ['a list', `${'['.repeat(200_000)}${']'.repeat(200_000)}`],
    ['a mapping', `${'{"a":'.repeat(200_000)}0${'}'.repeat(200_000)}`],
  ])('denies an object with excessively nested %s, with a clear message and no log line', async (_, deep) => {
    const logged: unknown[] = [];
    await using webhook = await start({ log: logTo((level) => level === 'info' || logged.push(level)) });
    const body = review({ port: 80, rules: ['deep'] }).replace('"deep"', deep);
    const { status, body: answer } = await send(webhook, body);
    expect(status).toBe(200);
    expect(answer.response).toMatchObject({
      allowed: false,
      status: {
        message: expect.stringContaining('HTTPServer team/web: the object is nested more than 256 levels deep'),
      },
    });
    const known = body
      .replace('"operation":"CREATE"', '"operation":"UPDATE"')
      .replace(/}}$/, `,"oldObject":{"spec":${deep}}}}`);
    expect((await send(webhook, known)).body.response).toMatchObject({
      allowed: true,
      warnings: [expect.stringContaining('is nested more than')],
    });
    expect(logged).toEqual([]);
  });

  it('reveals which names exist only to the API server', async () => {
    await using webhook = await start();
    const body = review({ port: 80, rules: [{ paths: [{ path: '/', backend: 'guessed' }] }] });
    const warnings = [expect.stringContaining('Pipeline team/guessed does not exist yet')];
    expect((await send(webhook, body)).body.response).toMatchObject({ allowed: true, warnings });
    for (const path of [webhookPath, `${webhookPath}/`, `${webhookPath}/proog`, `${webhookPath}/proof2`]) {
      const { status, body: answer } = await send(webhook, body, { path });
      expect([200, 404]).toContain(status);
      expect(JSON.stringify(answer)).not.toContain('guessed');
    }
  });

  it('keeps serving the API server, whatever unverified clients send', async () => {
    const clock = new FakeClock();
    await using webhook = await start({
      clock,
      validateAdmission: () => (clock.advance(10), { errors: [], warnings: [] }),
      bounds: { ...webhookBounds, bodies: 8000, connections: 4 },
    });
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    expect((await send(webhook, review({ port: 80 }), { agent })).status).toBe(200);
    const connected = (): unknown[] =>
      Object.values(agent.freeSockets).flatMap((all) => all?.map((one) => one.localPort));
    await expect.poll(() => connected().length).toBe(1);
    const first = connected();
    const path = webhookPath;
    const strangers = new Agent({ keepAlive: true, maxSockets: 1 });
    let answered = 0;
    while ((await send(webhook, review({ port: 80 }), { path, agent: strangers })).status === 200) answered++;
    strangers.destroy();
    expect(answered).toBeLessThanOrEqual(120);
    const slow = Array.from({ length: 6 }, () => open(webhook, { path, headers: { 'content-length': 1900 } }));
    for (const one of slow) one.on('error', () => undefined).write('{');
    await expect.poll(() => webhook.unverifiedSockets.turnedOut).toBeGreaterThan(0);
    for (let i = 0; i < 8; i++) {
      expect((await send(webhook, review({ port: 80 }), { agent })).body.response).toMatchObject({ allowed: true });
    }
    await expect.poll(connected).toEqual(first);
    for (const one of slow) one.destroy();
    agent.destroy();
    clock.advance(10_000);
    expect((await send(webhook, review({ port: 80 }), { path })).status).toBe(200);
  });

  /** Each validation takes `ms` on a fake clock, so the test does not wait. */
  function slowly(clock: FakeClock, msOf: (namespace: string) => number): Partial<WebhookOptions> {
    const errors = [{ field: '', message: 'judged', reason: 'InvalidField' }] as const;
    return { clock, validateAdmission: ({ namespace }) => (clock.advance(msOf(namespace)), { errors, warnings: [] }) };
  }

  it('admits objects unchecked from a namespace that takes too long to validate, and still validates other namespaces', async () => {
    await using webhook = await start(slowly(new FakeClock(), (namespace) => (namespace === 'slow' ? 600 : 0)));
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const ask = async (namespace: string) => (await send(webhook, review({}, { namespace }), { agent })).body.response;
    let validated = 0;
    while ((await ask('slow'))?.allowed === false) validated++;
    expect(validated).toBeLessThan(20);
    expect(await ask('slow')).toMatchObject({ allowed: true, warnings: [expect.stringContaining('not validated')] });
    expect(await ask('other')).toMatchObject({ allowed: false });
    expect(webhook.counts.unjudged).toBeGreaterThan(0);
    agent.destroy();
  });

  it('uses at most half a core, however many namespaces the load is spread over', async () => {
    const clock = new FakeClock();
    await using webhook = await start(slowly(clock, () => 200));
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    let next = 0;
    const ask = async (spec: unknown = {}) => send(webhook, review(spec, { namespace: `tenant-${next++}` }), { agent });
    const begun = clock.now();
    for (let i = 0; i < 200; i++) {
      await ask();
      clock.advance(10);
    }
    const passed = clock.now() - begun;
    expect(webhook.counts.validationMs).toBeLessThan(6_200 + passed / 2);
    expect((await ask()).body.response).toMatchObject({
      allowed: true,
      warnings: [expect.stringContaining('of all namespaces has taken too long')],
    });
    // Even parsing a review of this size would take too long.
    expect((await ask({ long: 'x'.repeat(100_000) })).status).toBe(503);
    clock.advance(2_000);
    expect((await ask()).body.response).toMatchObject({ allowed: false });
    agent.destroy();
  });

  it('accepts objects as large as the API server does, and rejects reviews above its limit', async () => {
    await using webhook = await start();
    const large = { port: 80, rules: [{ host: 'a'.repeat(3 * 1024 * 1024), paths: [] }] };
    expect((await send(webhook, review(large))).body.response).toMatchObject({ uid: 'uid-1', allowed: false });
    const longer = open(webhook, { headers: { 'content-length': webhookBounds.body + 1 } });
    longer.on('error', () => undefined);
    longer.flushHeaders();
    const [response] = (await once(longer, 'response')) as [{ statusCode: number }];
    expect(response.statusCode).toBe(413);
    longer.destroy();
  });

  it('sheds requests while too many body bytes are in flight, and then recovers', async () => {
    await using webhook = await start({ bounds: { ...webhookBounds, bodies: 2000 } });
    const slow = open(webhook, { headers: { 'content-length': 1500 } });
    slow.on('error', () => undefined);
    slow.write('{');
    const body = review({ port: 80 }).padEnd(1000);
    const headers = { 'content-length': body.length };
    await expect.poll(async () => (await send(webhook, body, { headers })).status).toBe(503);
    expect(webhook.counts.shed).toBeGreaterThan(0);
    slow.destroy();
    await expect.poll(async () => (await send(webhook, body, { headers })).status).toBe(200);
  });

  it('responds with 500 to an internal error, reveals no details, and keeps serving', async () => {
    let faults = 1;
    const logged: unknown[] = [];
    await using webhook = await start({
      validateAdmission: () => {
        if (faults-- > 0) throw new Error('a secret of the operator');
        return { errors: [], warnings: [] };
      },
      log: logTo((level, { err }) => logged.push([level, String(err)])),
    });
    const failed = await send(webhook, review({ port: 80 }));
    expect([failed.status, JSON.stringify(failed.body)]).toEqual([500, '{"error":"internal error of the webhook"}']);
    expect(logged).toContainEqual(['error', 'Error: a secret of the operator']);
    expect((await send(webhook, review({ port: 80 }))).status).toBe(200);
    expect(webhook.counts).toMatchObject({ failed: 1, allowed: 1 });
  });

  it('reloads its certificate without a restart, on request and daily', async () => {
    const clock = new FakeClock();
    await using webhook = await start({ clock });
    const first = (await send(webhook, review({}))).serial;
    expect((await send(webhook, review({}))).serial).toBe(first);
    webhook.renew();
    const second = (await send(webhook, review({}))).serial;
    expect(second).not.toBe(first);
    clock.advance(86_400_000);
    expect((await send(webhook, review({}))).serial).not.toBe(second);
  });

  it('survives arbitrary input', async () => {
    await using webhook = await start();
    const kinds = ['HTTPServer', 'Pipeline', 'Filter', 'GlobalFilter', 'Ingress'];
    const object = fc.record({
      apiVersion: fc.constantFrom('easegress.megaease.com/v1alpha1', 'networking.k8s.io/v1'),
      kind: fc.constantFrom(...kinds),
      metadata: fc.oneof(fc.jsonValue(), fc.record({ name: fc.jsonValue(), annotations: fc.jsonValue() })),
      spec: fc.oneof(
        fc.jsonValue(),
        fc.record({ rules: fc.jsonValue(), filters: fc.jsonValue(), port: fc.jsonValue(), kind: fc.jsonValue() }),
      ),
    });
    const asked = fc.record({
      object,
      oldObject: fc.option(object),
      operation: fc.constantFrom('CREATE', 'UPDATE'),
      kind: fc.record({
        group: fc.constant('easegress.megaease.com'),
        version: fc.constant('v1alpha1'),
        kind: fc.constantFrom(...kinds),
      }),
    });
    await fc.assert(
      fc.property(asked, async (changes) => {
        const { status } = await send(webhook, review({}, changes));
        expect([200, 400]).toContain(status);
      }),
      { numRuns: 150 },
    );
    expect(webhook.counts.failed).toBe(0);
  });
});
