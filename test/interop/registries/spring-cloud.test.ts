// Three Spring Cloud applications, with the real clients of Eureka, Consul and Nacos, call each other through sidecars.
// Their code (hack/install/test-servers/spring/Application.java) knows nothing of the mesh; only the registry's address is set.

import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callPort, startMesh, type Mesh, type MeshInstance } from '#test/support/gateway/mesh.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { until } from '#test/support/until.ts';

const applications = [
  {
    name: 'orders',
    client: 'eureka',
    address: (port: number) => `--eureka.client.service-url.defaultZone=http://127.0.0.1:${port}/eureka`,
  },
  { name: 'stock', client: 'consul', address: (port: number) => `--spring.cloud.consul.port=${port}` },
  {
    name: 'rates',
    client: 'nacos',
    address: (port: number) => `--spring.cloud.nacos.discovery.server-addr=127.0.0.1:${port}`,
  },
];
const names = applications.map(({ name }) => name);
/** These only shorten the test: by default, a change takes about a minute. */
const shortCaches = ['--eureka.client.registry-fetch-interval-seconds=1', '--spring.cloud.loadbalancer.cache.ttl=1s'];

const manifests = (...more: string[]): string => `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: shop }
spec:
  mtls: { mode: strict }
  services: ${JSON.stringify([...names, ...more].map((name) => ({ name })))}
`;

const run = new AsyncDisposableStack();
const running = new Map<string, { port: number; instance: MeshInstance; flags: string[] }>();
let mesh: Mesh;

beforeAll(async () => {
  const script = join(import.meta.dirname, '../../../hack/install/test-servers/spring.sh');
  const classPaths = applications.map(({ client }) =>
    execFileSync('bash', [script, client], { encoding: 'utf8' }).trim(),
  );
  mesh = run.use(await startMesh(manifests()));
  const programs: Program[] = [];
  for (const [index, { name, address }] of applications.entries()) {
    const port = await reservePort();
    const flags = [`--port=${port}`, `--state-dir=${join(mesh.dir, name)}`];
    const instance = await mesh.instance(name, { flags, wait: false });
    await until(`the sidecar of ${name} is ready`, () => instance.sidecar.notReady() === null);
    const registry = instance.sidecar.registryPort ?? Number.NaN;
    running.set(name, { port, instance, flags: [...flags, `--registry=127.0.0.1:${registry}`] });
    const java = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', `-Duser.home=${mesh.dir}`];
    const own = [`--spring.application.name=${name}`, '--server.address=127.0.0.1', `--server.port=${port}`];
    const main = ['-cp', classPaths[index] ?? '', 'example.Application', ...own, address(registry), ...shortCaches];
    programs.push(run.use(new Program(name, 'java', [...java, ...main], mesh.dir)));
  }
  const haveStarted = async (): Promise<boolean> => {
    for (const program of programs) await program.check();
    return (await Promise.all(names.map(logOf))).every((log) => log.includes('Started Application'));
  };
  await until('the applications have started', haveStarted, 300);
}, 900_000);
afterAll(() => run.disposeAsync());

const logOf = (name: string): Promise<string> => readFile(join(mesh.dir, `${name}.log`), 'utf8').catch(() => '');
const get = async (name: string, path: string): Promise<string> =>
  (await callPort(running.get(name)?.port ?? Number.NaN, path)).body;

describe.each(applications)('an application with the $client client', ({ name }) => {
  const others = names.filter((other) => other !== name).toSorted();

  it('starts and registers without an error', async () => {
    expect(await logOf(name)).not.toMatch(/ ERROR |Exception/);
  });

  it('lists the services that it may call', async () => {
    await expect.poll(() => get(name, '/services')).toBe(JSON.stringify(others));
  });

  it.each(others)('calls %s with mutual TLS', async (other) => {
    await expect.poll(() => get(name, `/call/${other}`)).toBe(`${name} called ${other}`);
    // The receiver takes the source from the caller's certificate.
    expect(await running.get(other)?.instance.metrics()).toMatch(
      new RegExp(`direction="incoming".*source_service="${name}"`),
    );
  });
});

describe('all three clients', () => {
  const audit = (): Promise<MeshInstance> =>
    mesh.instance('audit', { handler: (_, response) => void response.end('audit') });

  it('find a service that joins later, and forget it when it leaves', async () => {
    for (const name of names) expect(await get(name, '/call/audit')).toContain('"status":500');
    await mesh.apply(manifests('audit'));
    const joined = await audit();
    for (const name of names) await expect.poll(() => get(name, '/call/audit')).toBe(`${name} called audit`);
    await joined.stop();
    await mesh.apply(manifests());
    for (const name of names) await expect.poll(() => get(name, '/services')).not.toContain('audit');
  });

  it('follow changes after a restart of their sidecar', async () => {
    for (const [name, { instance, flags }] of running) {
      await instance.stop();
      await mesh.instance(name, { flags });
    }
    await mesh.apply(manifests('audit'));
    await audit();
    for (const name of names) await expect.poll(() => get(name, '/call/audit')).toBe(`${name} called audit`);
  });
});
