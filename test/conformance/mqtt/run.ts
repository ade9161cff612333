// The MQTT suites. `mqtt` runs the rules of both specifications against the gateway, with raw packets and with three
// client libraries. `mqtt-shared` spreads the clients of each rule over two proxies that share a Valkey.
// `mqtt-reference` runs the rules against mosquitto, which shows that the rules themselves are right.

import { setTimeout as sleep } from 'node:timers/promises';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { startMosquitto } from '#test/support/servers/mosquitto.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { startValkey } from '#test/support/servers/valkey-server.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { until } from '#test/support/until.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, temporaryFolder } from '../tool.ts';
import { badPackets } from './bad-packets.ts';
import { clientRules } from './clients.ts';
import { forbidden } from './forbidden.ts';
import { messages } from './messages.ts';
import { mosquittoClient } from './mosquitto-client.ts';
import { mosquittoDifferences } from './mosquitto-differences.ts';
import { npmClient } from './npm-client.ts';
import { startPaho } from './paho-client.ts';
import { Trial, type Rule } from './rule.ts';
import { sessions } from './sessions.ts';
import { volume } from './volume.ts';
import type { Version } from './wire.ts';

interface Case {
  /** `wire 5 3.1.4 a second client …`; `--only` takes any part of it. */
  readonly name: string;
  readonly rule: Rule;
  readonly version: Version;
}

/** The ports of each proxy's two brokers: one allows everything, and the other is for the rules in forbidden.ts. */
type Ports = Readonly<Record<'open' | 'guarded', readonly number[]>>;

/** Most rules spend their time waiting. */
const concurrency = 16;
const limitMs = 180_000;

export const mqtt: Suite = { name: 'mqtt', run: ({ only }) => judgeGateway(1, {}, only) };

export const mqttShared: Suite = {
  name: 'mqtt-shared',
  async run({ only }) {
    await using valkey = await startValkey();
    return await judgeGateway(2, { store: { redis: { address: valkey.address } } }, only);
  },
};

export const mqttReference: Suite = {
  name: 'mqtt-reference',
  async run({ only }) {
    const [programs = ''] = await install('mosquitto');
    using folder = temporaryFolder();
    await using broker = await startMosquitto(programs, folder.path);
    using other = temporaryFolder();
    await using guarded = await startMosquitto(programs, other.path, undefined, {
      acl: 'topic readwrite allowed/#\ntopic read #',
    });
    return await judge({ open: [broker.port], guarded: [guarded.port] }, only, (name) =>
      mosquittoDifferences.some((part) => name.includes(part)),
    );
  },
};

async function judgeGateway(proxies: number, fields: object, only: string | undefined): Promise<SuiteResult> {
  const port = await reservePort(proxies);
  const spec = { address: '127.0.0.1', port, anonymous: true, brokerMode: true, ...fields };
  const guardedPort = await reservePort(proxies);
  const rules = [{ when: { packetType: 'Publish' }, pipeline: 'guard' }];
  const template = '{{ if hasPrefix "forbidden/" .data.mqtt.topic }}result0{{ end }}';
  const objects = [
    object('MQTTProxy', 'broker', spec),
    object('MQTTProxy', 'guarded', { ...spec, port: guardedPort, rules }),
    object('Pipeline', 'guard', { filters: [{ name: 'topic', kind: 'ResultBuilder', template }] }),
  ];
  const manifests = { 'broker.yaml': manifest(...objects) };
  await using _world = await startWorld({ manifests, via: 'stream', proxies, threads: 1 });
  const from = (first: number) => Array.from({ length: proxies }, (_, index) => first + index * portStep);
  const ports = { open: from(port), guarded: from(guardedPort) };
  // A proxy refuses clients until it has reached its store.
  for (const each of [...ports.open, ...ports.guarded]) {
    using trial = new Trial([each], 5, 'first');
    await until('the broker admits clients', () => trial.connect().then(Boolean, () => false), 20);
  }
  return await judge(ports, only);
}

async function judge(ports: Ports, only = '', isLeftOut = (_name: string) => false): Promise<SuiteResult> {
  using stack = new DisposableStack();
  const libraries = {
    npm: () => Promise.resolve(npmClient),
    mosquitto: async () => mosquittoClient((await install('mosquitto')).join('')),
    paho: async () => stack.use(await startPaho((await install('paho')).join(''))),
  };
  const cases = casesOf('wire', [...sessions, ...messages, ...badPackets, ...forbidden]);
  for (const [client, start] of Object.entries(libraries)) {
    const isWanted = casesOf(client, clientRules(npmClient)).some(({ name }) => name.includes(only));
    if (isWanted) cases.push(...casesOf(client, clientRules(await start())));
  }
  cases.push(...casesOf('wire', volume));
  const wanted = cases.filter(({ name }) => name.includes(only));
  const chosen = wanted.filter(({ name }) => !isLeftOut(name));
  const failures: string[] = [];
  const queue = chosen.entries();
  const work = async (): Promise<void> => {
    for (const [index, { name, rule, version }] of queue) {
      using trial = new Trial(forbidden.includes(rule) ? ports.guarded : ports.open, version, `rule${index}`);
      const late = sleep(limitMs, 'it did not end', { ref: false });
      const failure = await Promise.race([rule.check(trial).then(() => '', String), late]);
      if (failure !== '') failures.push(`${name}: ${failure.replaceAll(/\s+/g, ' ').slice(0, 500)}`);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  const leftOut = wanted.length - chosen.length;
  const notes = leftOut === 0 ? [] : [`${leftOut} cases are left out; mqtt/mosquitto-differences.ts has the reasons`];
  return {
    passed: chosen.length - failures.length,
    of: chosen.length,
    bar: chosen.length,
    failures: failures.toSorted(),
    notes,
  };
}

function casesOf(client: string, rules: readonly Rule[]): Case[] {
  return rules.flatMap((rule) =>
    (rule.only === undefined ? ([4, 5] as const) : [rule.only]).map((version) => {
      return { name: `${client} ${version === 5 ? '5' : '3.1.1'} §${rule.section} ${rule.title}`, rule, version };
    }),
  );
}
