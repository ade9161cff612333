// Real applications serve their own OpenAPI documents. A generated client calls them through the manifests of
// `easegress convert openapi`, with the options that the command suggests.
//
// Other clients may send requests that these servers accept, but their documents do not allow. The gateway refuses them:
//   FastAPI  `1` for a boolean; `"2"` for an integer; a surplus final slash; a date for a `date-time`;
//            an `email` with letters outside of ASCII (use `--skip-formats email`)
//   Django   an empty filter such as `?status=`; a number for a decimal; `OPTIONS` other than a CORS preflight;
//            a path without its final slash
//   Spring   `null` for an optional field; `?ids=1,2` for a list; `"7"` for a number; an upload described as JSON

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, vi } from 'vitest';
import { convertCommand } from '#operator/commands/convert/convert.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

const sources = path.join(import.meta.dirname, 'api-frameworks');
const run = async (program: string, argv: readonly string[], env = {}): Promise<string> =>
  (await promisify(execFile)(program, argv, { env: { ...process.env, ...env } })).stdout.trim();
const install = (name: string) =>
  run(path.join(import.meta.dirname, '../../../hack/install/test-servers/api-frameworks.sh'), [name]);
const programs = await install('python');
const python = path.join(programs, 'python');

/** A request that no generated client sends, and its statuses directly and through the gateway. */
type OtherRequest = readonly [line: string, body: object | undefined, direct: number, gateway: number];

interface Framework {
  readonly name: string;
  readonly command: (port: number) => Promise<readonly string[]> | readonly string[];
  readonly document: string;
  /** `convert` must suggest each of them. */
  readonly options: readonly string[];
  readonly passPaths: string;
  readonly login: Readonly<Record<string, string>>;
  /** The operations that the generated client cannot call, even without a gateway. */
  readonly uncalled?: readonly string[];
  readonly others: readonly OtherRequest[];
}

const id = '0b7e3c1a-5f0e-4d0b-9d7a-2f6c1e8a4b90';
const order = { payment: { kind: 'card', number: '1234' }, total: 1 };
const upload = new FormData();
upload.set('file', new Blob(['scan']), 'scan.png');

const frameworks: readonly Framework[] = [
  {
    name: 'fastapi',
    command: (port) => [python, path.join(sources, 'fastapi_server.py'), String(port)],
    document: '/openapi.json',
    options: ['--forward-key', '--multi-segment-parameters file_path'],
    passPaths: '/docs,/openapi.json',
    login: { 'X-Api-Key': 'key-of-acme' },
    others: [
      ['GET /docs', undefined, 200, 200],
      ['GET /files/a/b.txt', undefined, 200, 200],
      [`PUT /orders/${id}`, { ...order, payment: { kind: 'card' } }, 422, 400],
      ['GET /orders?paid=1', undefined, 200, 400],
      ['GET /orders?after=2030-01-02', undefined, 200, 400],
      [`PUT /orders/${id}`, { ...order, count: '2' }, 200, 400],
      [`PUT /orders/${id}`, { ...order, payment: { kind: 'invoice', email: 'jörg@example.com' } }, 200, 400],
      ['GET /orders/', undefined, 307, 404],
    ],
  },
  {
    name: 'django',
    command: (port) => [python, path.join(sources, 'django_server.py'), String(port)],
    document: '/schema/',
    options: ['--forward-key', '--server-schemes cookieAuth'],
    passPaths: '/schema/',
    login: { Authorization: 'Token key-of-acme' },
    others: [
      ['GET /schema/', undefined, 200, 200],
      ['GET /profile/', undefined, 403, 403],
      ['PATCH /shops/1/', { opens: 'nine' }, 400, 400],
      ['GET /shops/?status=', undefined, 200, 400],
      ['PATCH /shops/1/', { rent: 9.5 }, 200, 400],
      ['PATCH /shops/1/', { email: '' }, 200, 200],
      ['OPTIONS /shops/', undefined, 200, 405],
      ['GET /shops', undefined, 301, 404],
    ],
  },
  {
    name: 'spring',
    command: async (port) => [
      'java',
      '-XX:TieredStopAtLevel=1',
      '-XX:+UseSerialGC',
      '-cp',
      await install('spring'),
      'example.DocumentedApi',
      '--server.address=127.0.0.1',
      `--server.port=${port}`,
    ],
    document: '/v3/api-docs',
    options: ['--forward-key'],
    passPaths: '/v3/api-docs',
    login: { Authorization: 'Bearer key-of-acme' },
    uncalled: ['add_scan'],
    others: [
      ['GET /v3/api-docs', undefined, 200, 200],
      ['POST /pets', { type: 'Cat', name: 'Tom', lives: 30 }, 400, 400],
      [`PUT /visits/${id}`, { reason: 'check', note: null }, 200, 400],
      [`PUT /visits/${id}`, { reason: 'check', invoice: '7' }, 200, 400],
      ['GET /visits?ids=1,2', undefined, 200, 400],
      ['POST /scans', upload, 200, 415],
    ],
  },
];

async function startServer([program = '', ...argv]: readonly string[]): Promise<AsyncDisposable> {
  const child = spawn(program, argv, { stdio: ['ignore', 'ignore', 'inherit'] });
  await once(child, 'spawn');
  const exited = once(child, 'exit');
  return {
    [Symbol.asyncDispose]: async () => {
      if (child.kill('SIGKILL')) await exited;
    },
  };
}

async function statusOf(port: number, [line, body]: OtherRequest, login: Framework['login']): Promise<number> {
  const [method = '', target] = line.split(' ');
  const content: RequestInit =
    body instanceof FormData
      ? { body }
      : { body: JSON.stringify(body), headers: { ...login, 'Content-Type': 'application/json' } };
  const init = { method, headers: login, ...(body !== undefined && content) };
  return (await fetch(`http://127.0.0.1:${port}${target}`, { ...init, redirect: 'manual' })).status;
}

it.each(frameworks)(
  'passes the calls of a generated client to $name',
  async ({ name, command, document, options, passPaths, login, uncalled = [], others }) => {
    const [direct, port] = [await reservePort(), await reservePort()];
    await using _server = await startServer(await command(direct));
    const text = await vi.waitFor(async () => (await fetch(`http://127.0.0.1:${direct}${document}`)).text(), {
      timeout: 300_000,
      interval: 500,
    });
    const convert = (...flags: string[]) =>
      runCommand(
        convertCommand,
        ['openapi', '-', '--to', `127.0.0.1:${direct}`, '--port', String(port), ...flags],
        text,
      );
    const { err } = await convert();
    expect([...options, '--pass-paths'].filter((option) => !err.includes(option))).toEqual([]);
    const { out } = await convert(...options.flatMap((option) => option.split(' ')), '--pass-paths', passPaths);
    await using _world = await startWorld({
      manifests: { 'api.yaml': out, 'acme.yaml': manifest(consumer('acme')) },
      graceMs: 0,
    });

    const folder = folderWith({ 'api.json': text, 'settings.yaml': 'post_hooks: []' });
    const inFolder = (file: string) => path.join(folder, file);
    await run(path.join(programs, 'openapi-python-client'), [
      'generate',
      '--meta=none',
      `--path=${inFolder('api.json')}`,
      `--config=${inFolder('settings.yaml')}`,
      `--output-path=${inFolder('generated')}`,
    ]);
    const printed = await run(python, [path.join(sources, 'calls.py'), name, `http://127.0.0.1:${port}`], {
      PYTHONPATH: folder,
    });
    const statuses = Object.entries(JSON.parse(printed) as Record<string, number[]>);
    expect(statuses.filter(([, list]) => list.length === 0 || list.some((status) => status >= 300))).toEqual(
      uncalled.map((operation) => [operation, []]),
    );

    const seen = others.map(async (one) => [
      one[0],
      one[1],
      await statusOf(direct, one, login),
      await statusOf(port, one, login),
    ]);
    expect(await Promise.all(seen)).toEqual(others);
  },
  900_000,
);
