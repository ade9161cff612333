// Real Kafka brokers on loopback. They create a topic with three partitions when it is first written to.

import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Consumer, type Message } from '@platformatic/kafka';
import { reservePort } from '../ports.ts';
import { testAuthority, type TestAuthority } from '../fixtures/tls.ts';

export interface KafkaServer extends AsyncDisposable {
  /** `host:port` */
  readonly address: string;
  /** Listeners with a certificate for `localhost`: one for user `ada` with password `lovelace`, one for client certificates. */
  readonly secure: { readonly sasl: number; readonly mutual: number; readonly authority: TestAuthority };
  /** Reads `count` distinct messages from a topic, in any order. Some arrive twice when a producer retries. */
  read(topic: string, count: number): Promise<Message[]>;
  /** Stops responding until `resume` is called. */
  pause(): void;
  resume(): void;
}

/** Returns the folder with Kafka's jars, or why it cannot be installed here. */
export function installKafka(): { readonly jars: string } | { readonly reason: string } {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/kafka.sh');
  try {
    const output = execFileSync('bash', [script], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
    return { jars: output.trim().split('\n').at(-1) ?? '' };
  } catch (error) {
    const { stderr = '' } = error as { readonly stderr?: string };
    return { reason: `Kafka cannot be installed: ${stderr.trim().split('\n').at(-1) ?? ''}` };
  }
}

export async function startKafka(jars: string): Promise<KafkaServer> {
  const [port, controller] = [await reservePort(), await reservePort()];
  const address = `127.0.0.1:${port}`;
  const secure = { sasl: await reservePort(), mutual: await reservePort(), authority: testAuthority('kafka') };
  const listeners = (host: string): string =>
    `PLAINTEXT://${address},SASL_SSL://${host}:${secure.sasl},SSL://${host}:${secure.mutual}`;
  const node = new KafkaNode(jars, [
    'node.id=1',
    `controller.quorum.voters=1@127.0.0.1:${controller}`,
    `listeners=${listeners('127.0.0.1')},CONTROLLER://127.0.0.1:${controller}`,
    `advertised.listeners=${listeners('localhost')}`,
    ...securityProperties(secure.authority),
  ]);
  const users = [256, 512].flatMap((bits) => ['--add-scram', `SCRAM-SHA-${bits}=[name=ada,password=lovelace]`]);
  await node.format(randomBytes(16).toString('base64url'), users);
  await node.start();
  return {
    address,
    secure,
    async read(topic, count) {
      const found = new Map<string, Message>();
      for await (const message of consume([address], topic)) {
        found.set(message.value.toString(), message);
        if (found.size === count) break;
      }
      return [...found.values()];
    },
    pause: () => node.signal('SIGSTOP'),
    resume: () => node.signal('SIGCONT'),
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

export interface KafkaCluster extends AsyncDisposable {
  readonly addresses: string[];
  /** Their IDs are 1, 2 and 3. */
  readonly nodes: readonly KafkaNode[];
}

/** Three brokers, each of which is also a controller. */
export async function startKafkaCluster(jars: string): Promise<KafkaCluster> {
  const local = async (): Promise<string> => `127.0.0.1:${await reservePort()}`;
  const addresses = [await local(), await local(), await local()];
  const controllers = [await local(), await local(), await local()];
  await using stack = new AsyncDisposableStack();
  const nodes = addresses.map((address, at) =>
    stack.use(
      new KafkaNode(jars, [
        `node.id=${at + 1}`,
        `controller.quorum.voters=${controllers.map((each, index) => `${index + 1}@${each}`).join(',')}`,
        `listeners=PLAINTEXT://${address},CONTROLLER://${controllers[at]}`,
        `advertised.listeners=PLAINTEXT://${address}`,
      ]),
    ),
  );
  const id = randomBytes(16).toString('base64url');
  await Promise.all(nodes.map((node) => node.format(id)));
  await Promise.all(nodes.map((node) => node.start()));
  const running = stack.move();
  return { addresses, nodes, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

/** All messages currently in a topic, including duplicates, in order within each partition. */
export async function readAll(brokers: string[], topic: string): Promise<Message[]> {
  const consumer = consumerOf(brokers);
  const ends = await consumer.listOffsets({ topics: [topic] });
  await consumer.close(true);
  const count = (ends.get(topic) ?? []).reduce((sum, end) => sum + Number(end), 0);
  const found: Message[] = [];
  if (count > 0) for await (const message of consume(brokers, topic)) if (found.push(message) === count) break;
  return found;
}

function consumerOf(bootstrapBrokers: string[]): Consumer {
  return new Consumer({ clientId: 'test', groupId: randomBytes(8).toString('hex'), bootstrapBrokers, retries: 20 });
}

async function* consume(brokers: string[], topic: string): AsyncGenerator<Message> {
  const consumer = consumerOf(brokers);
  try {
    yield* await consumer.consume({ topics: [topic], mode: 'earliest', maxWaitTime: 100, autocommit: false });
  } finally {
    await consumer.close(true);
  }
}

class KafkaNode implements AsyncDisposable {
  private readonly data = mkdtempSync(path.join(tmpdir(), 'kafka-'));
  private readonly file = path.join(this.data, 'server.properties');
  private readonly java: readonly string[];
  private server: ChildProcess | undefined;
  private ended: Promise<unknown> | undefined;

  constructor(jars: string, properties: readonly string[]) {
    this.java = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', `${jars}/*`];
    const common = [
      'process.roles=broker,controller',
      'controller.listener.names=CONTROLLER',
      `log.dirs=${this.data}/logs`,
      'log.cleaner.dedupe.buffer.size=4000000',
      'num.partitions=3',
      'offsets.topic.replication.factor=1',
      'offsets.topic.num.partitions=1',
      'group.initial.rebalance.delay.ms=0',
    ];
    writeFileSync(this.file, [...properties, ...common, ''].join('\n'));
  }

  async format(clusterId: string, more: readonly string[] = []): Promise<void> {
    const command = ['kafka.tools.StorageTool', 'format', `--cluster-id=${clusterId}`, '-c', this.file];
    await promisify(execFile)('java', [...this.java, ...command, ...more]);
  }

  async start(): Promise<void> {
    const server = spawn('java', [...this.java, 'kafka.Kafka', this.file], { stdio: ['ignore', 'ignore', 'pipe'] });
    this.server = server;
    this.ended = once(server, 'exit');
    let log = '';
    let isStarted = false;
    server.stderr.setEncoding('utf8').on('data', (text: string) => {
      isStarted ||= (log.slice(-100) + text).includes('Kafka Server started');
      log = (log + text).slice(-2000);
    });
    const hasEnded = (): boolean => (server.exitCode ?? server.signalCode) !== null;
    const isSettled = (): boolean => isStarted || hasEnded();
    while (!isSettled()) await sleep(50);
    if (hasEnded()) throw new Error(`Kafka ended with code ${server.exitCode}: ${log}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.server?.kill(signal);
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGKILL');
    rmSync(this.data, { recursive: true, force: true });
  }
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
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found=true',
    'super.users=User:ANONYMOUS',
    'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
    login('plain', 'plain.PlainLoginModule required user_ada="lovelace"'),
    login('scram-sha-256', 'scram.ScramLoginModule required'),
    login('scram-sha-512', 'scram.ScramLoginModule required'),
  ].map((line) => line.replaceAll('\n', ' '));
}
