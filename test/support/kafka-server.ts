// A real Kafka broker on loopback, which makes topics with three partitions when somebody first sends to them.

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Consumer, type Message } from '@platformatic/kafka';
import { reservePort } from './ports.ts';
import { testAuthority, type TestAuthority } from './tls.ts';

export interface KafkaServer extends AsyncDisposable {
  /** `host:port` */
  readonly address: string;
  /** Listeners with a certificate for `localhost`: one for user `ada` with password `lovelace`, one for client certificates. */
  readonly secure: { readonly sasl: number; readonly mutual: number; readonly authority: TestAuthority };
  /** `count` different messages of a topic, in any order. Some arrive twice when a producer has to try again. */
  read(topic: string, count: number): Promise<Message[]>;
  /** Answers nobody until `resume`. */
  pause(): void;
  resume(): void;
}

/** The folder with its jars, or why it cannot be installed here. */
export function installKafka(): { readonly jars: string } | { readonly reason: string } {
  const script = path.join(import.meta.dirname, '../../hack/test-servers/kafka.sh');
  try {
    const output = execFileSync('bash', [script], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
    return { jars: output.trim().split('\n').at(-1) ?? '' };
  } catch (error) {
    const { stderr = '' } = error as { readonly stderr?: string };
    return { reason: `Kafka cannot be installed: ${stderr.trim().split('\n').at(-1) ?? ''}` };
  }
}

export async function startKafka(jars: string): Promise<KafkaServer> {
  const data = mkdtempSync(path.join(tmpdir(), 'kafka-'));
  const [port, controller] = [await reservePort(), await reservePort()];
  const address = `127.0.0.1:${port}`;
  const secure = { sasl: await reservePort(), mutual: await reservePort(), authority: testAuthority('kafka') };
  const listeners = (host: string): string =>
    `PLAINTEXT://${address},SASL_SSL://${host}:${secure.sasl},SSL://${host}:${secure.mutual}`;
  const properties = path.join(data, 'server.properties');
  writeFileSync(
    properties,
    [
      'process.roles=broker,controller',
      'node.id=1',
      `controller.quorum.voters=1@127.0.0.1:${controller}`,
      `listeners=${listeners('127.0.0.1')},CONTROLLER://127.0.0.1:${controller}`,
      `advertised.listeners=${listeners('localhost')}`,
      ...securityProperties(secure.authority),
      'controller.listener.names=CONTROLLER',
      `log.dirs=${data}/logs`,
      'num.partitions=3',
      'offsets.topic.replication.factor=1',
      'offsets.topic.num.partitions=1',
      'group.initial.rebalance.delay.ms=0',
      '',
    ].join('\n'),
  );
  const java = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', `${jars}/*`];
  const id = randomBytes(16).toString('base64url');
  const quiet = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error';
  const users = [256, 512].flatMap((bits) => ['--add-scram', `SCRAM-SHA-${bits}=[name=ada,password=lovelace]`]);
  execFileSync(
    'java',
    [...java, quiet, 'kafka.tools.StorageTool', 'format', `--cluster-id=${id}`, '-c', properties, ...users],
    {
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  const server = spawn('java', [...java, 'kafka.Kafka', properties], { stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = once(server, 'exit');
  let log = '';
  server.stderr.setEncoding('utf8').on('data', (text: string) => (log = (log + text).slice(-100_000)));
  while (!log.includes('Kafka Server started') && server.exitCode === null) await sleep(50);
  if (server.exitCode !== null) throw new Error(`Kafka ended with code ${server.exitCode}: ${log.slice(-2000)}`);

  return {
    address,
    secure,
    async read(topic, count) {
      const consumer = new Consumer({
        clientId: 'test',
        groupId: randomBytes(8).toString('hex'),
        bootstrapBrokers: [address],
      });
      const found = new Map<string, Message>();
      const stream = await consumer.consume({ topics: [topic], mode: 'earliest', maxWaitTime: 100 });
      for await (const message of stream) {
        found.set(message.value.toString(), message);
        if (found.size === count) break;
      }
      await consumer.close(true);
      return [...found.values()];
    },
    pause: () => void server.kill('SIGSTOP'),
    resume: () => void server.kill('SIGCONT'),
    async [Symbol.asyncDispose]() {
      server.kill('SIGCONT');
      server.kill('SIGKILL');
      await ended;
      rmSync(data, { recursive: true, force: true });
    },
  };
}

function securityProperties(authority: TestAuthority): string[] {
  const { certificate, key } = authority.server('localhost');
  const login = (mechanism: string, module: string): string =>
    `listener.name.sasl_ssl.${mechanism}.sasl.jaas.config=org.apache.kafka.common.security.${module};`;
  return [
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL',
    'ssl.keystore.type=PEM',
    `ssl.keystore.key=${key}`,
    `ssl.keystore.certificate.chain=${certificate}`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.certificates=${authority.ca}`,
    'listener.name.ssl.ssl.client.auth=required',
    'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    login('plain', 'plain.PlainLoginModule required user_ada="lovelace"'),
    login('scram-sha-256', 'scram.ScramLoginModule required'),
    login('scram-sha-512', 'scram.ScramLoginModule required'),
  ].map((line) => line.replaceAll('\n', ' '));
}
