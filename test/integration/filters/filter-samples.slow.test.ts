import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startEchoUpstream } from '#test/support/servers/echo-upstream.ts';
import { reservePort } from '#test/support/ports.ts';
import { expectFacts, runCommand, sampleRequests } from '#test/support/clients/sample-requests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Every sample behaves as its first comment says. Only the ports differ.

const root = path.join(import.meta.dirname, '../../..');
const folder = path.join(root, 'config/samples/filters');
const names = readdirSync(folder).filter((name) => name.endsWith('.yaml'));
const modules = readdirSync(folder).filter((name) => name.endsWith('.ts'));
const samples = new Map(names.map((name) => [name, readFileSync(path.join(folder, name), 'utf8')]));
const rest = new AsyncDisposableStack();
const ports = new Map<string, number>();
let world: World;

beforeAll(async () => {
  for (const stated of ['8080', '8082', '8083', '8443', '8444']) ports.set(stated, await reservePort());
  for (const echo of ['9001', '9002', '9003']) ports.set(echo, rest.use(await startEchoUpstream(echo)).port);
  const manifests = Object.fromEntries(
    [...samples].map(([name, text]) => [
      name,
      text.replace(/\b(808[023]|844[34]|900[123])\b/g, (found) => String(ports.get(found))),
    ]),
  );
  for (const name of modules) manifests[name] = readFileSync(path.join(folder, name), 'utf8');
  world = rest.use(await startWorld({ manifests, via: 'in-process' }));
});

afterAll(() => rest.disposeAsync());

describe('the filter samples', () => {
  it('are accepted without a warning', () => {
    const statuses = [...world.control.statuses.all.values()];
    expect(statuses.length).toBeGreaterThan(names.length);
    expect(statuses.flatMap(({ diagnostics }) => diagnostics)).toEqual([]);
  });

  it.each(names)('%s lists a request and its expected result', (name) => {
    const requests = sampleRequests(samples.get(name) ?? '');
    expect(requests.flatMap(({ facts }) => facts)).not.toEqual([]);
  });

  const requests = [...samples].flatMap(([name, text]) =>
    sampleRequests(text).map((request) => ({ name, ...request })),
  );

  it.each(requests)('$name: $text', async ({ text, facts }) => {
    const file = (named: string): string => readFileSync(path.join(root, named), 'utf8');
    expectFacts(await runCommand(text, { ports, file }), facts);
  });
});
