import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import { SignJWT } from 'jose';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { manifest, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Runs packets from real clients through the HTTP filters, and through Easegress-style objects.

const rest = new AsyncDisposableStack();
const calls: { readonly url: string; readonly headers: IncomingHttpHeaders; readonly body: string }[] = [];
const ports = { own: 0, easegress: 0, tokens: 0, service: 0 };
let world: World;

const rules = (pipelines: Record<string, string>) =>
  Object.entries(pipelines).map(([packetType, name]) => ({ when: { packetType }, pipeline: name }));
const page = readFileSync(new URL('../../../docs/guides/mqtt.md', import.meta.url), 'utf8');
const ownTopics = /^## Pipelines$[^]*?```yaml\n(apiVersion[^]*?)```/m.exec(page)?.[1] ?? '';

const secret = 'a secret that is long enough for HS256';

function tokenFor(sub: string, key = secret): string {
  const text = [{ alg: 'HS256' }, { sub }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${text}.${createHmac('sha256', key).update(text).digest('base64url')}`;
}

function publishPipeline(): string {
  const url = `http://127.0.0.1:${ports.service}`;
  const policy = { name: 'one', limitBy: { header: 'X-MQTT-Client-Id' }, limitRefreshPeriod: '1h', limitForPeriod: 3 };
  return manifest(
    pipeline('messages', [
      { name: 'bans', kind: 'ConnectControl', bannedTopics: ['devices/ada/banned'] },
      { name: 'limit', kind: 'RateLimiter', policies: [policy], urls: [{ url: { prefix: '/' }, policyRef: 'one' }] },
      { name: 'service', kind: 'Proxy', pools: [{ servers: [{ url }] }] },
    ]),
  );
}

beforeAll(async () => {
  for (const name of ['own', 'easegress', 'tokens', 'service'] as const) ports[name] = await reservePort();
  const service = createServer((request, response) => {
    void text(request).then((body) => {
      calls.push({ url: request.url ?? '', headers: request.headers, body });
      response.statusCode = /^\d{3}$/.test(body) ? Number(body) : 200;
      response.end('answer');
    });
  });
  await once(service.listen(ports.service, '127.0.0.1'), 'listening');
  rest.defer(() => service.close().closeAllConnections());
  const users = `ada:{SHA}${createHash('sha1').update('lovelace').digest('base64')}`;
  const own = manifest(
    object('MQTTProxy', 'own', {
      address: '127.0.0.1',
      port: ports.own,
      brokerMode: true,
      rules: rules({ Connect: 'login', Publish: 'messages', Subscribe: 'own-topics', Disconnect: 'farewell' }),
    }),
    pipeline('login', [{ name: 'login', kind: 'Validator', basicAuth: { users } }]),
    pipeline('farewell', [{ name: 'tell', kind: 'ForwardAuth', url: `http://127.0.0.1:${ports.service}/farewell` }]),
  );
  const saltedSha256Pass = '1bc1a361f17092bc7af4b2f82bf9194ea9ee2ca49eb2e53e39f555bc1eeaed74';
  const easegress = manifest(
    {
      kind: 'MQTTProxy',
      name: 'old',
      address: '127.0.0.1',
      port: ports.easegress,
      retryInterval: 30,
      rules: rules({ Connect: 'auth' }),
    },
    {
      kind: 'Pipeline',
      name: 'auth',
      protocol: 'MQTT',
      flow: [{ filter: 'auth' }],
      filters: [{ name: 'auth', kind: 'MQTTClientAuth', salt: 'salt', auth: [{ username: 'test', saltedSha256Pass }] }],
    },
  );
  const tokens = manifest(
    object('MQTTProxy', 'tokens', {
      address: '127.0.0.1',
      port: ports.tokens,
      usernameClaim: 'sub',
      sessions: { takeover: 'sameUser' },
      rules: rules({ Connect: 'tokens', Subscribe: 'own-topics' }),
    }),
    pipeline('tokens', [
      { name: 'token', kind: 'Validator', jwt: { algorithm: 'HS256', secret: Buffer.from(secret).toString('hex') } },
    ]),
  );
  const manifests = {
    'tokens.yaml': tokens,
    'own.yaml': own,
    'topics.yaml': ownTopics,
    'messages.yaml': publishPipeline(),
    'old.yaml': easegress,
  };
  world = rest.use(await startWorld({ manifests, via: 'in-process' }));
});

afterAll(() => rest.disposeAsync());

async function connect({ port = ports.own, ...options }: IClientOptions = {}): Promise<MqttClient> {
  const usual = { username: 'ada', password: 'lovelace', reconnectPeriod: 0 };
  const client = await connectAsync(`mqtt://127.0.0.1:${port}`, { ...usual, protocolVersion: 5, ...options }, false);
  rest.defer(() => client.endAsync(true));
  return client.on('error', () => undefined);
}

async function subscriber(): Promise<string[]> {
  const client = await connect();
  const received: string[] = [];
  client.on('message', (_, payload) => received.push(payload.toString()));
  await client.subscribeAsync('devices/ada/#', { qos: 1 });
  return received;
}

const closed = (client: MqttClient) => new Promise<void>((resolve) => client.once('close', resolve));

describe('pipelines for packets', () => {
  it('check passwords with a Validator', async () => {
    await expect(connect({ password: 'wrong' })).rejects.toMatchObject({ code: 0x86 });
  });

  it("work in Easegress's form", async () => {
    const options = { port: ports.easegress, protocolVersion: 4, username: 'test' } as const;
    expect((await connect({ ...options, password: 'test' })).connected).toBe(true);
    await expect(connect({ ...options, password: 'wrong' })).rejects.toMatchObject({ code: 5 });
  });

  it("see the user that a token names, who cannot take over another user's session", async () => {
    const as = (password: string, clientId: string) =>
      connect({ port: ports.tokens, username: 'ada', password, clientId });
    await expect(as(tokenFor('ada', 'forged'), 'lamp')).rejects.toMatchObject({ code: 0x86 });
    await as(tokenFor('ada'), 'lamp');
    await expect(as(tokenFor('eve'), 'lamp')).rejects.toMatchObject({ code: 0x85 });
    const eve = await as(tokenFor('eve'), 'door');
    await eve.subscribeAsync('devices/eve/#');
    await expect(eve.subscribeAsync('devices/ada/#')).rejects.toThrow('Not authorized');
  });

  it('refuse a token of one of several issuers, if its claim would name the user', async () => {
    const key = { algorithm: 'HS256', secret: Buffer.from(secret).toString('hex') };
    const jwt = { issuers: ['a', 'b'].map((issuer) => ({ issuer, ...key })) };
    const [named, plain] = [await reservePort(), await reservePort()];
    const common = { address: '127.0.0.1', rules: rules({ Connect: 'issuers' }) };
    const objects = [
      object('MQTTProxy', 'named', { ...common, port: named, usernameClaim: 'sub' }),
      object('MQTTProxy', 'plain', { ...common, port: plain }),
      pipeline('issuers', [{ name: 'token', kind: 'Validator', jwt }]),
    ];
    await world.write('issuers.yaml', manifest(...objects));
    const password = await new SignJWT({ iss: 'a', sub: 'ada' })
      .setProtectedHeader({ alg: 'HS256' })
      .sign(Buffer.from(secret));
    expect((await connect({ port: plain, password })).connected).toBe(true);
    await expect(connect({ port: named, password })).rejects.toMatchObject({ code: 0x86 });
  });

  const bans = { name: 'bans', kind: 'ConnectControl', bannedClients: ['stolen'] };
  const limit = {
    name: 'limit',
    kind: 'RateLimiter',
    policies: [{ name: 'many', limitForPeriod: 1000 }],
    urls: [{ url: { prefix: '/' }, policyRef: 'many' }],
  };
  const ownRule = { name: 'rule', kind: 'ResultBuilder', template: '{{ if not .data.mqtt.username }}result0{{ end }}' };

  it.each([
    { title: 'a ban list and a limit', filters: [bans, limit], anonymous: false, admits: false },
    { title: 'a ban list on an open broker', filters: [bans], anonymous: true, admits: true },
    { title: "a ban list and the owner's own rule", filters: [bans, ownRule], anonymous: false, admits: true },
  ])('with $title admit a client without credentials: $admits', async ({ filters, anonymous, admits }) => {
    const port = await reservePort();
    const spec = { address: '127.0.0.1', port, anonymous, rules: rules({ Connect: `p${port}`, Publish: 'messages' }) };
    await world.write(`${port}.yaml`, manifest(object('MQTTProxy', `m${port}`, spec), pipeline(`p${port}`, filters)));
    const outcome = await connect({ port }).catch((error: unknown) => error);
    expect(outcome).toMatchObject(admits ? { connected: true } : { code: 0x87 });
    expect(world.findings(`MQTTProxy m${port}`)).toEqual(
      admits ? [] : ['MQTTClientsUnidentified spec.rules[0].pipeline'],
    );
  });

  it('restrict subscriptions with the example from the manual', async () => {
    const client = await connect();
    await client.subscribeAsync('$share/all/devices/ada/+');
    await expect(client.subscribeAsync('$share/all/devices/#')).rejects.toThrow('Not authorized');
  });

  it('let a service and a rate limit decide about messages', async () => {
    const received = await subscriber();
    const client = await connect({ clientId: 'car 1' });
    const publish = (payload: string) => client.publishAsync('devices/ada/ü', payload, { qos: 1 });
    await expect(publish('403')).rejects.toMatchObject({ code: 0x87 });
    await expect(publish('503')).rejects.toMatchObject({ code: 0x80 });
    await publish('hello');
    await expect(publish('fourth')).rejects.toMatchObject({ code: 0x97 });
    await expect.poll(() => received).toEqual(['hello']);
    expect(calls.find(({ body }) => body === 'hello')).toMatchObject({
      url: '/mqtt/publish',
      headers: { 'x-mqtt-client-id': 'car%201', 'x-mqtt-topic': 'devices/ada/%C3%BC', 'x-mqtt-username': 'ada' },
    });
  });

  it('check a will like a message, and report the end of a connection', async () => {
    const received = await subscriber();
    for (const [clientId, topic, payload] of [
      ['banned', 'devices/ada/banned', 'secret'],
      ['denied', 'devices/ada/gone', '403'],
      ['allowed', 'devices/ada/gone', 'gone'],
    ] as const) {
      (await connect({ clientId, will: { topic, payload: Buffer.from(payload), qos: 1 } })).stream.destroy();
      const isReported = () =>
        calls.some(({ url, headers }) => url === '/farewell' && headers['x-mqtt-client-id'] === clientId);
      await expect.poll(isReported).toBe(true);
    }
    await expect.poll(() => received).toEqual(['gone']);
    expect(calls.find(({ body }) => body === 'gone')?.headers).toMatchObject({
      'x-mqtt-will': 'true',
      'x-mqtt-username': 'ada',
    });
  });

  it('disconnect a client that publishes to a banned topic', async () => {
    const client = await connect();
    client.publish('devices/ada/banned', 'x');
    await closed(client);
    expect(calls.map(({ body }) => body)).not.toContain('x');
  });

  it('refuse messages while a pipeline is missing, and keep the connection', async () => {
    const client = await connect();
    await world.remove('messages.yaml');
    await expect(client.publishAsync('a', 'early', { qos: 1 })).rejects.toMatchObject({ code: 0x80 });
    await world.write('messages.yaml', publishPipeline());
    await client.publishAsync('a', 'late', { qos: 1 });
  });
});

it.each([
  ['refuses messages that nothing would get', {}, 'refused'],
  ['acknowledges them with `brokerMode: false`', { brokerMode: false }, 'acknowledged'],
  ['acknowledges a message without subscribers', { brokerMode: true }, 'acknowledged'],
])('%s', async (_, spec, expected) => {
  const port = await reservePort();
  const devices = object('MQTTProxy', 'devices', { address: '127.0.0.1', port, anonymous: true, ...spec });
  await using _world = await startWorld({ manifests: { 'devices.yaml': manifest(devices) } });
  const outcomes = [];
  for (const protocolVersion of [4, 5] as const) {
    const device = await connectAsync(`mqtt://127.0.0.1:${port}`, { protocolVersion, reconnectPeriod: 0 });
    await device.subscribeAsync('commands');
    // MQTT 3 has no negative acknowledgement, so the broker closes the connection.
    const outcome = new Promise((resolve) => {
      device.once('close', () => resolve('refused'));
      device.publish('readings', '21', { qos: 1 }, (error) => resolve(error ? 'refused' : 'acknowledged'));
    });
    outcomes.push(await outcome);
    await device.endAsync(true);
  }
  expect(outcomes).toEqual([expected, expected]);
});
