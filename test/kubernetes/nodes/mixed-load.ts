// Clients of every kind beside those of HTTP/1.1: HTTP/2, streaming calls, WebSockets, gRPC, an inline function and MQTT. Their
// servers and Valkey run on the first node, which no test disturbs.

import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type IClientOptions } from 'mqtt';
import { calls, streams, type Tally, tally, webSockets } from '#test/support/clients/rolling-clients.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { askAt, proxyAddress, type TestSpace, upgradeTo } from '#test/support/kubernetes/cluster.ts';
import { firstNode, serviceOnFirstNode } from '#test/support/kubernetes/first-node.ts';
import { EchoClient, EchoServer } from '#test/support/servers/grpc-echo.ts';
import { startRollingOrigin } from '#test/support/servers/rolling-origin.ts';
import { startValkey } from '#test/support/servers/valkey-server.ts';
import { until } from '#test/support/until.ts';

const host = 'a.test';
const apiVersion = 'easegress.megaease.com/v1alpha1';

type Load = Parameters<typeof streams>[0];
const clients = { http2: streams, calls, webSockets, grpc, function: invocations, mqtt };
export type Kind = keyof typeof clients;
export type MixedLoad = <T>(during: () => Promise<T>, kinds?: readonly Kind[]) => Promise<[T, Record<string, Tally>]>;

export async function openMixedLoad(run: AsyncDisposableStack, space: TestSpace): Promise<MixedLoad> {
  const ports = [
    { name: 'http', port: 80 },
    { name: 'https', port: 443, https: true },
    { name: 'mqtt', port: 1883, mqttNamespace: space.name },
  ];
  await upgradeTo({ functions: { namespaces: [space.name] }, mqtt: { enabled: true }, proxy: { ports } });
  const origin = run.use(await startRollingOrigin(firstNode));
  const echo = run.use(await EchoServer.start('echo', null, 0, firstNode));
  const valkey = run.use(await startValkey(['--bind', firstNode, '--protected-mode', 'no']));
  const authority = testAuthority('mixed');
  const store = { redis: { address: `${firstNode}:${valkey.port}` } };
  const code = { inline: "export default () => new Response('ok')" };
  await space.apply([
    tlsSecret('mixed', authority.server(host)),
    ...serviceOnFirstNode('origin', origin.port, 'http'),
    ...serviceOnFirstNode('grpc', echo.port, 'kubernetes.io/h2c'),
    {
      apiVersion,
      kind: 'MQTTProxy',
      metadata: { name: 'devices' },
      spec: { port: 1883, anonymous: true, brokerMode: true, store },
    },
    {
      apiVersion,
      kind: 'FunctionSpec',
      metadata: { name: 'f' },
      spec: { runtime: 'inline', source: code, route: { hosts: ['f.test'] } },
    },
  ]);
  const rules = [`--rule=${host}/*=origin:80,tls=mixed`, `--rule=${host}/test.Echo*=grpc:80`];
  await space.kubectl(
    'create',
    'ingress',
    'mixed',
    '--class=easegress',
    '--annotation=nginx.ingress.kubernetes.io/ssl-redirect=false',
    ...rules,
  );
  await space.kubectl('wait', 'mqttproxy/devices', '--for=condition=Programmed', '--timeout=90s');
  await space.kubectl('wait', 'function/f', '--for=condition=Ready', '--timeout=90s');
  await space.kubectl('wait', 'ingress/mixed', '--for=jsonpath={.status.loadBalancer.ingress[0].ip}');
  const address = await proxyAddress();
  return async (during, kinds = Object.keys(clients) as Kind[]) => {
    const load = { address, plain: 80, secure: 443, ca: authority.ca, host, over: false };
    const counts = Object.fromEntries(kinds.map((kind) => [kind, tally()])) as Record<Kind, Tally>;
    const running = kinds.map((kind) => clients[kind](load, counts[kind]));
    try {
      await until('the clients are connected', () => kinds.every((kind) => kind === 'calls' || counts[kind].done > 0));
      return [await during(), counts];
    } finally {
      load.over = true;
      await Promise.all(running);
    }
  };
}

async function repeat(load: Load, counts: Tally, attempt: () => Promise<string>): Promise<void> {
  for (; !load.over; await sleep(50)) {
    const fault = await attempt().catch(String);
    if (fault === '') counts.done++;
    else counts.failures.push(`${new Date().toISOString()} ${fault}`);
  }
}

async function grpc(load: Load, counts: Tally): Promise<void> {
  // As by default, the client repeats a call that crossed a GOAWAY and was refused unprocessed, and no other.
  const options = { 'grpc.default_authority': host, 'grpc.enable_retries': 1 };
  const client = EchoClient.open(load.secure, load.ca, load.address, options);
  await repeat(load, counts, async () => {
    const { code, details, messages } = await client.unary('hello');
    return code === 0 && messages[0] === 'hello' ? '' : `gRPC: ${code} ${details}`;
  });
  client.close();
}

function invocations(load: Load, counts: Tally): Promise<void> {
  return repeat(load, counts, async () => {
    const { status, body } = await askAt(load.address, 'f.test');
    return status === 200 && body === 'ok' ? '' : `function: ${status} ${body}`;
  });
}

/** Two devices with persistent sessions that reconnect. Each message that the broker acknowledged must arrive. */
async function mqtt(load: Load, counts: Tally): Promise<void> {
  const topic = crypto.randomUUID();
  const options: IClientOptions = {
    clean: false,
    keepalive: 4,
    reconnectPeriod: 300,
    connectTimeout: 3000,
    resubscribe: false,
  };
  const device = (role: string) =>
    connect(`mqtt://${load.address}`, { ...options, clientId: `${role}-${topic}`, reconnectOnConnackError: true })
      // Connection errors are ignored, because the client reconnects.
      .on('error', () => {});
  const [publisher, subscriber] = [device('pub'), device('sub')];
  const received = new Set<string>();
  subscriber.on('message', (_, payload) => received.add(payload.toString()));
  await subscriber.subscribeAsync(topic, { qos: 1 });
  const acknowledged: string[] = [];
  for (let n = 0; !load.over; n++, await sleep(50)) {
    publisher.publish(topic, `${n}`, { qos: 1 }, (error) => error || (counts.done = acknowledged.push(`${n}`)));
  }
  const missing = (): string[] => acknowledged.filter((message) => !received.has(message));
  await until('all messages have arrived', () => missing().length === 0, 60).catch(() => {
    counts.failures.push(`MQTT: lost ${missing().join()}`);
  });
  await Promise.all([publisher, subscriber].map((client) => client.endAsync(true)));
}
