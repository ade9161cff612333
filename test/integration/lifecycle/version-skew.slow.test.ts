// Runs an operator and a proxy of adjacent versions together, as happens in every upgrade, for longer than an upgrade
// takes.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { debugPage, Fleet } from '#test/support/gateway/fleet.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { makeNextVersion, nextBuild } from '#test/support/gateway/next-version.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';

let dir = '';
let next = '';

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-skew-'));
  await makeNextVersion(join(dir, 'tree'));
  next = join(dir, 'tree', 'operator', 'cli.ts');
});

afterAll(() => rm(dir, { recursive: true, force: true }));

interface SessionRow {
  readonly build: string;
  readonly version: string;
  readonly wanted: string;
  readonly rejected: Readonly<Record<string, unknown>>;
}

describe.each(['operator', 'proxy'] as const)('the %s of the next version', (newer) => {
  it('works with its peer of this version: the proxy serves existing and changed objects, and nothing is rejected', async () => {
    const options = { dir: join(dir, newer), threads: 1, core: null } as const;
    const newest = { ...options, command: next };
    await using operators = new Fleet(newer === 'operator' ? newest : options);
    await using proxies = new Fleet(newer === 'proxy' ? newest : options);
    const port = await reservePort();
    const write = (body: string): Promise<void> =>
      writeFile(
        join(operators.manifests, 'web.yaml'),
        manifest(server('web', port, [route('/', 'a')]), mock('a', body)),
      );
    const answers = (body: string): Promise<void> =>
      until(`it answers ${body}`, async () => (await ask(port, get('/')).catch(() => null))?.body === body);
    await write('one');
    const operator = await operators.startOperator();
    await proxies.startProxy(1, operators.operatorPort);
    await answers('one');
    await write('two');
    await answers('two');
    const current = async (): Promise<SessionRow | undefined> => {
      const [row] = await debugPage<SessionRow[]>(operator, 'sessions');
      return row?.version === row?.wanted ? row : undefined;
    };
    await until('all of it is acknowledged', async () => (await current()) !== undefined);
    const row = await current();
    expect(row?.rejected).toEqual({});
    expect(row?.build === nextBuild).toBe(newer === 'proxy');
  });
});
