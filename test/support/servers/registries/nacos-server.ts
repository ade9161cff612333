// A real Nacos 3 for the contract suite. Its Raft port listens on all interfaces, and there is no setting to change
// that.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { scalarText } from '#operator/features/registries/discovery/metadata.ts';
import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { accepts } from '#test/bench/processes.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { until } from '#test/support/until.ts';
import type { RegistryServer } from './registry-server.ts';

const credentials = { username: 'nacos', password: 'p&ss=w#rd/+@' };
/** Requests with this header are treated as coming from another Nacos server, which needs no login. */
const identity = { key: 'test-identity', value: 'of-the-test' };
const hour = '3600000';
const metadata = JSON.stringify({ 'preserved.heart.beat.timeout': hour, 'preserved.ip.delete.timeout': hour });

export async function startNacos(): Promise<RegistryServer> {
  const script = path.join(import.meta.dirname, '../../../../hack/install/test-servers/nacos.sh');
  const classPath = execFileSync('bash', [script], { encoding: 'utf8' }).trim();
  await using run = new AsyncDisposableStack();
  const home = run.use(mkdtempDisposableSync(path.join(tmpdir(), 'nacos-'))).path;
  const port = await reservePorts();
  const configure = configurer(home, port);
  configure(false);
  const flags = [
    ['-Xmx768m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath],
    ['lang', 'lang.reflect', 'util'].map((name) => `--add-opens=java.base/java.${name}=ALL-UNNAMED`),
    ['-Dnacos.standalone=true', `-Dnacos.home=${home}`, `-Duser.home=${home}`, `-Dderby.system.home=${home}`],
    ['-Dnacos.server.ip=127.0.0.1', '-Dnacos.remote.grpc.listen.ip=127.0.0.1'],
    [`-Dspring.config.additional-location=file:${home}/conf/`, 'NacosServer'],
  ];
  const program = run.use(new Program('nacos', 'java', flags.flat(), home));
  const isUp = async (): Promise<boolean> => {
    await program.check();
    return (await accepts(port)) && (await statusOf(port)) === 200;
  };
  await until('Nacos has started', isUp, 800);
  const parts = run.move();
  return { ...nacosClient(port, configure), [Symbol.asyncDispose]: () => parts.disposeAsync() };
}

function nacosClient(
  port: number,
  configure: (withAuth: boolean) => void,
): Omit<RegistryServer, typeof Symbol.asyncDispose> {
  const send = async (method: string, to: string, query: Record<string, string>): Promise<unknown> => {
    const url = `http://127.0.0.1:${port}/nacos/v3/${to}?${new URLSearchParams(query).toString()}`;
    const response = await fetch(url, { method, headers: { [identity.key]: identity.value } });
    const text = await response.text();
    if (!response.ok) throw new Error(`Nacos answered ${response.status} for ${url}: ${text}`);
    return mappingOf(JSON.parse(text))['data'];
  };
  const named = (service: string): Record<string, string> => {
    const [serviceName = '', groupName = 'DEFAULT_GROUP'] = service.split('@@').toReversed();
    return { serviceName, groupName };
  };
  const list = async (service: string): Promise<string[]> => {
    const hosts = listOf(await send('GET', 'client/ns/instance/list', named(service))).map(mappingOf);
    return hosts.map((host) => `${scalarText(host['ip'])}:${scalarText(host['port'])}`);
  };
  const write = async (method: string, service: string, place: string, more = {}): Promise<void> => {
    const [ip = '', at = ''] = place.split(':');
    await send(method, 'client/ns/instance', { ...named(service), ip, port: at, ...more });
  };
  /** Nacos identifies an instance by its address and port, and the suite by an id. */
  const places = new Map<string, string>();
  const remove = async (service: string, id: string): Promise<void> => {
    const place = places.get(`${service} ${id}`);
    if (place !== undefined) await write('DELETE', service, place);
  };
  const requireLogin = async (withAuth: boolean): Promise<void> => {
    configure(withAuth);
    await until('Nacos has read its settings', async () => (await statusOf(port)) === (withAuth ? 403 : 200));
  };
  let admin: Promise<unknown> | undefined;
  return {
    ports: [port, port + 1000],
    spec: (route) => ({
      type: 'nacos',
      endpoints: [`127.0.0.1:${route.portOf(port)}`],
      syncInterval: '50ms',
      nacos: { grpcPort: route.portOf(port + 1000) },
    }),
    async put(service, { id, address, port: at, routable = true }) {
      const place = `${address}:${at}`;
      if (places.get(`${service} ${id}`) !== place) await remove(service, id);
      places.set(`${service} ${id}`, place);
      await write('POST', service, place, { enabled: String(routable), metadata });
    },
    remove,
    list,
    async forget(service) {
      for (const place of await list(service)) await write('DELETE', service, place);
    },
    // Nacos asks all its clients to reconnect.
    breakHistory: async () => {
      await send('POST', 'admin/core/loader/reloadCurrent', { count: '0' });
    },
    async protect() {
      await (admin ??= send('POST', 'auth/user/admin', { password: credentials.password }));
      await requireLogin(true);
      return {
        right: credentials,
        wrong: { ...credentials, password: 'a-wrong-password' },
        [Symbol.asyncDispose]: () => requireLogin(false),
      };
    },
  };
}

async function statusOf(port: number): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${port}/nacos/v3/client/ns/instance/list?serviceName=any`);
  await response.arrayBuffer();
  return response.status;
}

/** Nacos derives its Raft and gRPC ports from the HTTP port. */
async function reservePorts(): Promise<number> {
  for (;;) {
    const port = await reservePort();
    const taken = await Promise.all([-1000, 1000, 1001].map((offset) => accepts(port + offset)));
    if (!taken.includes(true)) return port;
  }
}

/** Nacos watches this file. */
function configurer(home: string, port: number): (withAuth: boolean) => void {
  mkdirSync(path.join(home, 'conf'));
  const settings = [
    `nacos.server.main.port=${port}`,
    'server.address=127.0.0.1',
    // By default, creating the embedded database may take only three seconds.
    'db.pool.config.connectionTimeout=600000',
    // The instances of the suite send no heartbeats.
    `nacos.naming.client.expired.time=${hour}`,
    'nacos.core.auth.system.type=nacos',
    `nacos.core.auth.server.identity.key=${identity.key}`,
    `nacos.core.auth.server.identity.value=${identity.value}`,
    `nacos.core.auth.plugin.nacos.token.secret.key=${randomBytes(48).toString('base64')}`,
    'management.elastic.metrics.export.enabled=false',
    'management.influx.metrics.export.enabled=false',
  ];
  return (withAuth) => {
    const lines = [...settings, `nacos.core.auth.enabled=${withAuth}`, ''];
    writeFileSync(path.join(home, 'conf', 'application.properties'), lines.join('\n'));
  };
}
