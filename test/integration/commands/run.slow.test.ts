import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, it } from 'vitest';
import { cli } from '#test/support/command.ts';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';

function manifest(port: number, body: string): string {
  return `
kind: HTTPServer
name: web
port: ${port}
rules:
- paths: [{ pathPrefix: /, backend: hello }]
---
kind: Pipeline
name: hello
filters:
- { name: mock, kind: Mock, rules: [{ match: {}, code: 200, body: ${body} }] }
`;
}

async function text(url: string): Promise<string> {
  const answer = await fetch(url).catch(() => null);
  return (await answer?.text()) ?? '';
}

async function stderrLine(child: ChildProcess, part: string): Promise<void> {
  if (child.stderr === null) throw new Error('standard error is a pipe');
  for await (const line of createInterface({ input: child.stderr })) if (line.includes(part)) return;
}

describe('easegress run', () => {
  it('serves a folder in one process, follows an edit, shows the pages of operator and proxy, and exits with 0 on SIGTERM', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'easegress-run-'));
    const [port, debugPort] = [await reservePort(), await reservePort()];
    await writeFile(join(dir, 'web.yaml'), manifest(port, 'first'));
    const flags = ['--threads', '1', '--admin', '127.0.0.1:0', '--debug-port', String(debugPort), '--grace', '0s'];
    const child = spawn(process.execPath, [cli, 'run', '-f', dir, '--access-log', 'off', ...flags], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    try {
      await stderrLine(child, 'proxy has started');
      await until(
        'the gateway responds as expected',
        async () => (await text(`http://127.0.0.1:${port}/`)) === 'first',
      );
      await writeFile(join(dir, 'web.yaml'), manifest(port, 'second'));
      await until(
        'the gateway responds as expected',
        async () => (await text(`http://127.0.0.1:${port}/`)) === 'second',
      );
      const pages = await Promise.all(
        ['objects', 'status', 'sessions', 'units', `explain?url=http://a.test:${port}/x`].map((page) =>
          text(`http://127.0.0.1:${debugPort}/debug/${page}`),
        ),
      );
      const [objects = '', status = '', sessions = '', units = '', explain = ''] = pages;
      expect(JSON.parse(objects)).toMatchObject([{ kind: 'CronProof' }, { kind: 'HTTPServer' }, { kind: 'Pipeline' }]);
      // The key of cron calls.
      expect(objects).not.toMatch(/[\da-f]{64}/);
      expect(status).toContain('Programmed');
      expect(JSON.parse(sessions)).toEqual([expect.objectContaining({ identity: 'proxy', phase: 'open' })]);
      expect(units).toContain('pipeline/default/hello');
      expect(JSON.parse(explain)).toMatchObject({ answer: 'served by pipeline/default/hello' });
      child.kill('SIGTERM');
      expect(await once(child, 'exit')).toEqual([0, null]);
    } finally {
      child.kill('SIGKILL');
      await rm(dir, { recursive: true });
    }
  });

  it('reports that the folder has nothing to serve', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'easegress-run-'));
    const child = spawn(process.execPath, [cli, 'run', '-f', dir, '--admin', '127.0.0.1:0'], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    try {
      await stderrLine(child, 'nothing is served yet: the files contain no usable');
    } finally {
      child.kill('SIGKILL');
      await rm(dir, { recursive: true });
    }
  });
});
