import { globSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startMirror } from '#test/support/servers/mirror.ts';
import { reservePort } from '#test/support/ports.ts';
import { expectFacts, runCommand, sampleRequests } from '#test/support/clients/sample-requests.ts';
import { startStandInServices } from '#test/support/servers/stand-in-services.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// Every recipe behaves as its first comment says, in front of the echo server of Easegress's own examples. Only the ports
// differ.

const folder = path.join(import.meta.dirname, '../../../config/samples/cookbook');
const names = readdirSync(folder).filter((name) => name.endsWith('.yaml'));
const recipes = new Map(names.map((name) => [name, readFileSync(path.join(folder, name), 'utf8')]));
const rest = new AsyncDisposableStack();
const ports = new Map<string, number>();
let world: World;

beforeAll(async () => {
  for (const stated of ['8080', '9009']) ports.set(stated, await reservePort());
  for (const mirror of ['9001', '9002', '9003']) ports.set(mirror, rest.use(await startMirror(mirror)).port);
  ports.set('9004', rest.use(await startStandInServices()).port);
  const manifests = Object.fromEntries(
    [...recipes].map(([name, text]) => [
      name,
      text.replace(/\b(8080|900[12349])\b/g, (found) => String(ports.get(found))),
    ]),
  );
  const users = readFileSync(path.join(folder, 'credentials.htpasswd'), 'utf8');
  const modules = globSync('wasm/*.wasm', { cwd: folder }).map(
    (name) => [name, readFileSync(path.join(folder, name))] as const,
  );
  const files = { ...manifests, ...Object.fromEntries(modules), 'credentials.htpasswd': users };
  world = rest.use(await startWorld({ manifests: files, via: 'in-process' }));
});

afterAll(() => rest.disposeAsync());

describe('the recipes', () => {
  it('are accepted without a warning', () => {
    const statuses = [...world.control.statuses.all.values()];
    expect(statuses.length).toBeGreaterThan(names.length);
    expect(statuses.flatMap(({ diagnostics }) => diagnostics)).toEqual([]);
  });

  const requests = [...recipes].flatMap(([name, text]) =>
    sampleRequests(text).map((request) => ({ name, ...request })),
  );

  it.each(requests)('$name: $text', async ({ text, facts }) => {
    expect(facts).not.toEqual([]);
    const file = (): string => expect.fail('recipes need no files');
    expectFacts(await runCommand(text, { ports, file }), facts);
  });
});
