// Collectors of JSON logs parse each line separately, so every line must be JSON. That includes what the operator and
// the proxy log about objects, their own shutdown and a failed start.

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { Fleet } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { until } from '#test/support/until.ts';

type Line = Readonly<Record<string, unknown>>;

class Run implements AsyncDisposable {
  readonly dir: string;
  readonly fleet: Fleet;

  private constructor(dir: string) {
    this.dir = dir;
    this.fleet = new Fleet({ dir, threads: 1, core: null, proxyFlags: ['--log-format', 'json'] });
  }

  static async create(): Promise<Run> {
    return new Run(await mkdtemp(join(tmpdir(), 'easegress-lines-')));
  }

  put(name: string, text: string): Promise<void> {
    return writeFile(join(this.fleet.manifests, name), text);
  }

  /** Parses all lines, and throws if any line is not JSON. */
  async lines(name: string): Promise<readonly Line[]> {
    const text = await readFile(join(this.dir, `${name}.log`), 'utf8');
    return text
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Line);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.fleet[Symbol.asyncDispose]();
    await rm(this.dir, { recursive: true, force: true });
  }
}

describe('JSON logs', () => {
  it('contain only JSON, from startup to shutdown', async () => {
    await using run = await Run.create();
    const port = await reservePort();
    const hello = (text: string): string =>
      `kind: Pipeline\nname: hello\nfilters: [{ name: m, kind: Mock, rules: [{ match: {}, code: 200, body: ${text} }] }]\n`;
    await run.put('hello.yaml', hello('one'));
    await run.put(
      'web.yaml',
      `kind: HTTPServer\nname: web\nport: ${port}\nrules: [{ paths: [{ pathPrefix: /, backend: hello }] }]\n`,
    );
    await run.put('broken.yaml', 'kind: Pipeline\nname: broken\nfilters: [{ name: p, kind: Proxi }]\n');
    await run.put('torn.yaml', 'kind: [\n');
    const operator = await run.fleet.startOperator();
    const proxy = await run.fleet.startProxy(1);
    await run.put('hello.yaml', hello('two'));
    await until('it answers two', async () => (await ask(port, get('/')).catch(() => null))?.body === 'two');
    await until('the operator tells of all of them', async () => {
      const said = JSON.stringify(await run.lines('operator'));
      return ['default/web', 'default/broken', 'torn.yaml'].every((text) => said.includes(text));
    });
    for (const member of [proxy, operator]) expect(await run.fleet.stop(member)).toBe(0);
    for (const name of ['operator', 'proxy-1']) {
      const lines = await run.lines(name);
      expect(lines.length).toBeGreaterThan(1);
      for (const line of lines) expect(Object.keys(line)).toEqual(expect.arrayContaining(['level', 'time', 'msg']));
    }
  });

  it('report a failed start as JSON', async () => {
    allowLoggedError('cannot access the manifests');
    await using run = await Run.create();
    const absent = join(run.dir, 'absent');
    const { child } = await run.fleet.start('operator', ['operator', '--files', absent, '--state-dir', run.dir]);
    await until('it has ended', () => child.exitCode !== null);
    const lines = await run.lines('operator');
    expect(lines.at(-1)).toMatchObject({ level: 'error' });
    expect(String(lines.at(-1)?.['msg'])).toContain('create the folder or correct --files');
  });
});
