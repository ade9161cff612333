import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readFile } from 'node:fs/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { reservePort } from '#test/support/ports.ts';
import { silent, sourceFor } from '#test/support/gateway/push-operator.ts';
import { ScriptedApi } from '#test/support/kubernetes/fakes/scripted-api.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { statusCommand } from '#operator/commands/status/status.ts';
import { createApiClient } from '#operator/kubernetes/client/client.ts';
import { soleLeadership } from '#operator/kubernetes/election/leadership.ts';
import { startOperator, type Operator } from './main.ts';
import { startControl } from '#operator/control/control.ts';
import { folderSource } from './startup/open-source.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { openWriting } from '#operator/control/status/writing/open-writing.ts';
import { optionsOf } from '#test/support/extensions.ts';

let dir = '';
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-operator-'));
  await writeFile(join(dir, 'web.yaml'), manifest('/a'));
});
afterEach(() => rm(dir, { recursive: true }));

const canary = 'canary-of-a-private-key';

function manifest(path: string): string {
  return `
kind: HTTPServer
name: web
port: 8080
rules:
- paths:
  - pathPrefix: ${path}
    backend: hello
---
kind: Pipeline
name: hello
filters:
- { name: mock, kind: Mock, rules: [{ match: { pathPrefix: / }, code: 200, body: hello }] }
---
kind: Pipeline
name: secret
filters:
- name: proxy
  kind: Proxy
  mtls: { certBase64: YQ==, keyBase64: ${Buffer.from(canary).toString('base64')}, rootCertBase64: YQ== }
  pools:
  - servers: [{ url: "http://127.0.0.1:1" }]
`;
}

function operator(print: (line: string) => void = () => {}): Promise<Operator> {
  const flags = [
    '--files',
    dir,
    '--state-dir',
    join(dir, 'state'),
    '--listen',
    '127.0.0.1:0',
    '--admin',
    '127.0.0.1:0',
  ];
  return startOperator(readOperatorSettings([...flags, '--debug-port', '0'], {}), { loadRouter, log: silent, print });
}

async function page(port: number, path: string): Promise<string> {
  return (await fetch(`http://127.0.0.1:${port}/${path}`)).text();
}

describe('an operator that reads files', () => {
  it('does not start without its folder, because proxies would drop their configuration', async () => {
    const flags = ['--files', join(dir, 'missing'), '--state-dir', join(dir, 'state'), '--listen', '127.0.0.1:0'];
    const started = startOperator(readOperatorSettings(flags, {}), { loadRouter, log: silent, print: () => {} });
    await expect(started).rejects.toThrow('missing (ENOENT); create the folder or correct --files');
  });

  it('pushes what it compiled to a proxy, and an edit as a change', async () => {
    await using running = await operator();
    const ca = await readFile(join(dir, 'state', 'ca.pem'), 'utf8');
    const readToken = (): Promise<string> => readFile(join(dir, 'state', 'token'), 'utf8');
    const sink = new FakeSink();
    await using source = sourceFor({ port: running.push.port, ca }, { readToken });
    await source.start(sink);
    await sink.until(() => sink.applied.length === 1);
    expect([...sink.units.keys()]).toContain('pipeline/default/hello');
    await writeFile(join(dir, 'web.yaml'), manifest('/b'));
    await sink.until(() => sink.applied.length === 2);
    expect(sink.applied[1]?.upserts.map((unit) => unit.kind)).toEqual(['rule']);
  });

  it('reports an error in a file through the status command', async () => {
    await writeFile(join(dir, 'broken.yaml'), 'kind: [');
    await using running = await operator();
    const said: string[] = [];
    const code = await statusCommand(['--debug', `127.0.0.1:${running.debugPort}`], {
      env: {},
      stdin: () => Promise.resolve(Buffer.alloc(0)),
      out: () => {},
      err: (text) => void said.push(text),
      now: Date.now,
    });
    expect(said.join('')).toMatch(/^error: broken\.yaml:1: .* \[InvalidYaml\]\n$/);
    expect(code).toBe(1);
  });

  it('shows units, objects, sessions and status without secrets, and has metrics', async () => {
    await using running = await operator();
    const pages = await Promise.all(
      ['units', 'objects', 'sessions', 'status', 'units?name=pipeline/default/hello'].map((name) =>
        page(running.debugPort, `debug/${name}`),
      ),
    );
    const [units = '', objects = '', sessions = '', status = '', one = ''] = pages;
    expect(units).toContain('pipeline/default/secret');
    expect(objects).toContain('<redacted>');
    expect(pages.join('')).not.toContain(Buffer.from(canary).toString('base64'));
    expect(pages.join('')).not.toContain(canary);
    expect(JSON.parse(sessions)).toEqual([]);
    expect(JSON.parse(status)).toHaveLength(3);
    expect(JSON.parse(one)).toHaveLength(1);
    expect(await page(running.adminPort, 'metrics')).toContain('easegress_operator_sessions 0');
    expect(await page(running.adminPort, 'readyz')).toBe('ok\n');
  });

  it('is not ready until the existing objects are published', async () => {
    const port = await reservePort();
    const flags = ['--files', dir, '--state-dir', join(dir, 'state'), '--listen', '127.0.0.1:0'];
    const settings = readOperatorSettings([...flags, '--admin', `127.0.0.1:${port}`], {});
    const publishing = Promise.withResolvers<void>();
    const asked = Promise.withResolvers<void>();
    const started = startOperator(settings, {
      loadRouter,
      log: silent,
      print: () => {},
      async control(options) {
        asked.resolve();
        await publishing.promise;
        return startControl(options);
      },
    });
    await asked.promise;
    const early = await fetch(`http://127.0.0.1:${port}/readyz`);
    expect([early.status, await early.text()]).toEqual([503, 'the initial sync has not finished\n']);
    publishing.resolve();
    await using _running = await started;
    expect((await fetch(`http://127.0.0.1:${port}/readyz`)).status).toBe(200);
  });

  it("checks certificates against the API server's clock, not its own", async () => {
    const { certificate, key } = testAuthority('tests').server('a.test');
    const fields = { port: 8443, https: true, certBase64: base64(certificate), keyBase64: base64(key) };
    await writeFile(join(dir, 'tls.yaml'), JSON.stringify({ kind: 'HTTPServer', name: 'tls', ...fields }));
    await using api = await ScriptedApi.start();
    using client = createApiClient(api.cluster);
    client.serverClock.saw('Fri, 01 Jan 2100 00:00:00 GMT');
    const places = { publishService: '', publishStatusAddress: [], publishNodeAddresses: false, podNamespace: '' };
    const writing = openWriting(
      { ...places, release: 'easegress', className: 'easegress', podName: '' },
      {
        client,
        source: { observed: () => undefined, onObserved: () => () => undefined },
        leadership: { ...soleLeadership, leading: false },
        clock: systemClock,
        log: silent,
      },
    );
    await using control = await startControl({
      source: await folderSource(dir, optionsOf()),
      compiling: optionsOf(),
      extend: async () => [],
      log: silent,
      print: () => {},
      writing,
    });
    const found = control.statuses.all.get('HTTPServer/default/tls')?.diagnostics.map(({ code }) => code);
    expect(found).toContain('CertificateExpired');
  });

  it('starts although an extension asks for a status update before the other extensions have started', async () => {
    await using control = await startControl({
      source: await folderSource(dir, optionsOf()),
      compiling: optionsOf(),
      async extend({ refresh }) {
        refresh(['HTTPServer/default/web']);
        return [];
      },
      log: silent,
      print: () => {},
    });
    expect(control.statuses.all.has('HTTPServer/default/web')).toBe(true);
  });

  it('keeps running when it is signalled to reopen its log, and exits with 0', async () => {
    const flags = ['--files', dir, '--state-dir', join(dir, 'state'), '--listen', '127.0.0.1:0'];
    const child = spawn(
      process.execPath,
      [join(import.meta.dirname, 'cli.ts'), 'operator', ...flags, '--admin', '127.0.0.1:0'],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    let output = '';
    const said = (text: string): Promise<void> =>
      new Promise((resolve, reject) => {
        const look = (data: Buffer): void => {
          output += data.toString();
          if (output.includes(text)) resolve();
        };
        child.stdout.on('data', look);
        child.stderr.on('data', look);
        child.on('exit', () => reject(new Error(`ended: ${output}`)));
      });
    await said('operator has started');
    for (const signal of ['SIGHUP', 'SIGUSR1'] as const) {
      output = '';
      child.kill(signal);
      await said('no log file to reopen');
    }
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([0, null]);
  });
});
