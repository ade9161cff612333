import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { kindNamed } from '#operator/admin/api/objects.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { describeCommand, getCommand } from '#operator/commands/objects/read.ts';
import { applyCommand, deleteCommand } from '#operator/commands/objects/write.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { reservePort } from '#test/support/ports.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { call, drop, wasmModule } from '#test/support/fixtures/wasm-modules.ts';

const [port, apiPort] = [await reservePort(), await reservePort()];
const canary = 'canary-of-a-signing-secret';
const mock = (body: string) => ({
  name: 'mock',
  kind: 'Mock',
  rules: [{ match: { pathPrefix: '/' }, code: 200, body }],
});
const pipeline = (name: string, ...filters: object[]): string => JSON.stringify({ name, kind: 'Pipeline', filters });
const paths = ['hello', 'new', 'users', 'count'].map((name) => ({ pathPrefix: `/${name}`, backend: name }));
const web = `# The server, with a comment that must stay.
kind: HTTPServer
name: web
port: ${port}
rules: [{ paths: ${JSON.stringify(paths)} }]
---
${pipeline('hello', mock('hello'))}
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: signed }
spec:
  filters:
    - { name: check, kind: Validator, signature: { accessKeys: { ada: ${canary} } } }
`;

let gateway: GatewayProcess;
beforeAll(async () => {
  const listed = `[${pipeline('one', mock('1'))}, ${pipeline('two', mock('2'))}]\n`;
  gateway = await GatewayProcess.start({ 'web.yaml': web, 'list.json': listed }, ['--api-addr', String(apiPort)]);
  await vi.waitFor(() => page('/hello'), 30_000);
});
afterAll(() => gateway[Symbol.asyncDispose]());

async function api(line: string, body: string | Buffer | null = null, headers: Record<string, string> = {}) {
  const [method = '', path = ''] = line.split(' ');
  const response = await fetch(`http://127.0.0.1:${apiPort}/apis/v2${path}`, { method, body, headers });
  const text = await response.text();
  return { status: response.status, headers: response.headers, text, json: () => JSON.parse(text) };
}

async function page(path: string, headers: Record<string, string> = {}): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers });
  return response.ok ? response.text() : String(response.status);
}

const file = (name: string): Promise<string> => readFile(join(gateway.dir, name), 'utf8');
const server = ['--server', `localhost:${apiPort}`];

describe('the admin API', () => {
  it('creates, changes and deletes an object, which is served when the call returns', async () => {
    const created = await api('POST /objects', Buffer.from(`\ufeff${pipeline('new', mock('first'))}`, 'utf16le'));
    expect([created.status, created.headers.get('location')]).toEqual([
      201,
      '/apis/v2/objects/new?kind=Pipeline&namespace=default',
    ]);
    await expect.poll(() => page('/new')).toBe('first');
    expect((await stat(join(gateway.dir, 'pipeline-new.yaml'))).mode & 0o777).toBe(0o600);
    expect((await api('POST /objects', pipeline('new', mock('again')))).status).toBe(409);

    const updated = await api('PUT /objects/new', pipeline('new', mock('second')));
    expect(Number(updated.headers.get('x-config-version'))).toBeGreaterThan(
      Number(created.headers.get('x-config-version')),
    );
    await expect.poll(() => page('/new')).toBe('second');
    expect((await api('GET /objects/new', null, { accept: 'application/yaml' })).text).toMatch(
      /^name: new\nkind: Pipeline\n/,
    );

    expect((await api('DELETE /objects/new')).status).toBe(200);
    expect((await api('GET /objects/new')).json()).toMatchObject({ code: 404 });
    expect(await readdir(gateway.dir)).not.toContain('pipeline-new.yaml');
  });

  it.each([
    { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'Pipeline', spec: { filters: [mock('')] } },
    { apiVersion: 'v1', kind: 'Service', spec: { ports: [{ port: 80 }] } },
    { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', addressType: 'IPv4' },
    { apiVersion: 'networking.k8s.io/v1', kind: 'IngressClass', spec: { controller: 'a.test/other' } },
  ])('names a new $kind in `Location`, and not its namesake', async (object) => {
    const metadata = { name: 'hello', ...(object.kind !== 'IngressClass' && { namespace: 'team' }) };
    const created = await api(`POST /objects?kind=${object.kind}`, JSON.stringify({ ...object, metadata }));
    const location = created.headers.get('location')?.replace('/apis/v2', '');
    expect((await api(`GET ${location}`)).json()).toMatchObject({ kind: object.kind });
    expect((await api(`DELETE ${location}`)).status).toBe(200);
    expect([(await api(`GET ${location}`)).status, (await api('GET /objects/hello')).status]).toEqual([404, 200]);
  });

  it('takes the name of each kind for that kind, so that a `Location` means no other', () => {
    const names = kinds.all.map(({ kind }) => kind);
    expect(names.map((name) => kindNamed(name, kinds))).toEqual(names);
  });

  it('lists the revisions of a function without their secrets, and refuses to change them', async () => {
    const spec = {
      runtime: 'inline',
      source: { inline: 'export default () => new Response()' },
      env: [{ name: 'KEY', value: canary }],
      route: { visibility: 'none' },
    };
    const hook = {
      apiVersion: 'easegress.megaease.com/v1alpha1',
      kind: 'FunctionSpec',
      metadata: { name: 'hook' },
      spec,
    };
    expect((await api('POST /objects', JSON.stringify(hook))).status).toBe(201);
    const rows = async () => (await api('GET /conditions?kind=controllerrevisions')).json();
    await expect.poll(rows).toMatchObject([{ name: 'hook-00001' }]);
    expect((await api('GET /objects?kind=all')).text).not.toContain('hook-00001');
    const revision = '/objects/hook-00001?kind=ControllerRevision';
    const { text } = await api(`GET ${revision}`);
    expect([text.includes('KEY'), text.includes(canary)]).toEqual([true, false]);
    for (const line of [`PUT ${revision}`, `DELETE ${revision}`, 'DELETE /objects?all=true&kind=ControllerRevision'])
      expect((await api(line, line.startsWith('PUT') ? text : null)).text).toContain('is written by the gateway');
    await api('DELETE /objects/hook');
  });

  it('gives the warnings of a write as headers', async () => {
    const write = async (line: string, body: string) => {
      const { status, text, headers } = await api(line, pipeline('warned', mock(body)));
      return { status, text, warning: headers.get('warning') };
    };
    const warning = expect.stringMatching(/^299 - "spec\.filters.*\\"\{\{ \.req\.\?+ \}\}\\".*\[UnsupportedSyntax\]"$/);
    expect(await write('POST /objects', '{{ .req.名 }}')).toEqual({ status: 201, text: '', warning });
    expect(await write('PUT /objects/warned', 'plain')).toEqual({ status: 200, text: '', warning: null });
    expect(await write('PUT /objects/warned', '{{ .req.名前 }}')).toEqual({ status: 200, text: '', warning });
    await api('DELETE /objects/warned');
  });

  it('shows a GRPCServer as it was written, because egctl selects objects by their kind', async () => {
    const rules = [{ methods: [{ methodPrefix: '/a', backend: 'hello' }] }];
    const calls = {
      name: 'calls',
      kind: 'GRPCServer',
      address: '127.0.0.1',
      port: await reservePort(),
      maxConnectionIdle: '9s',
      rules,
    };
    expect((await api('POST /objects', JSON.stringify(calls))).status).toBe(201);
    expect((await api('GET /object-api-resources')).text).toContain('"grpcserver"');
    expect((await api('PUT /objects/calls', (await api('GET /objects/calls')).text)).status).toBe(200);
    expect((await api('GET /objects?kind=grpc')).json()).toMatchObject([calls]);
    expect((await api('DELETE /objects/calls')).status).toBe(200);
  });

  it('accepts a misspelt field in a new Easegress-style object, but not in a manifest or an update', async () => {
    const spec = { filters: [mock('')], flwo: [] };
    const slip = JSON.stringify({ kind: 'Pipeline', name: 'slip', ...spec });
    expect((await api('POST /objects', slip)).status).toBe(201);
    expect((await api('GET /conditions/slip')).text).toContain('did you mean `flow`');
    expect((await api('PUT /objects/slip', slip)).status).toBe(200);
    expect((await api('PUT /objects/hello', slip.replace('slip', 'hello'))).status).toBe(400);
    const manifest = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'Pipeline', metadata: { name: 'm' }, spec };
    expect((await api('POST /objects', JSON.stringify(manifest))).status).toBe(400);
  });

  it("changes only the object's own document, and preserves the secrets that it redacted", async () => {
    const shown = await api('GET /objects/signed');
    expect([shown.text, (await api('GET /objects?kind=all')).text].join()).not.toContain(canary);
    const object = shown.json();
    object.filters.unshift(mock('before'));
    expect((await api('PUT /objects/signed', JSON.stringify(object))).text).toBe('');
    const text = await file('web.yaml');
    expect(text.startsWith(web.slice(0, web.indexOf('apiVersion')))).toBe(true);
    expect(text).toMatch(new RegExp(`apiVersion: [^]*body: before[^]*ada: ${canary}`));
    const copy = await api('POST /objects', JSON.stringify({ ...object, name: 'copy' }));
    expect(copy.json().message).toMatch(/^Pipeline copy: filters\[1\]\.signature\.accessKeys.*send the value itself/);
  });

  it.each([
    ['POST /objects', 'kind: Pipeline\nname: [', 400, 'line '],
    ['POST /objects', pipeline('bad', { name: 'p', kind: 'Proxi' }), 400, 'did you mean `Proxy`'],
    ['POST /objects', pipeline('../up', mock('')), 400, '`name` is "../up"'],
    ['POST /objects', pipeline('web', mock('')), 409, 'has a HTTPServer of that name'],
    ['PUT /objects/web', pipeline('web', mock('')), 400, 'different kinds'],
    ['PUT /objects/hello', pipeline('other', mock('')), 400, 'use the same name'],
    ['PUT /objects/one', pipeline('one', mock('')), 409, 'list.json defines the object in a list'],
    ['DELETE /objects', null, 400, '?all=true'],
    ['GET /objects/helo', null, 404, 'did you mean hello'],
    ['GET /logs?tail=x', null, 400, 'invalid tail x'],
  ])('refuses %s with %s, and writes nothing', async (line, body, code, message) => {
    const before = await readdir(gateway.dir);
    expect((await api(line, body)).json()).toEqual({ code, message: expect.stringContaining(message) });
    expect([await readdir(gateway.dir), await page('/hello')]).toEqual([before, 'hello']);
  });

  it('refuses requests from web pages, and addresses that are not on loopback', async () => {
    expect((await api('POST /objects', pipeline('evil', mock('')), { origin: 'http://example.com' })).status).toBe(403);
    expect(() => readOperatorSettings(['--files', '.', '--api-addr', '0.0.0.0:2381'], {})).toThrow(
      'a loopback address',
    );
    expect(() => readOperatorSettings(['--kubernetes', '--api-addr'], {})).toThrow('use kubectl');
  });

  it('serves all read-only routes', async () => {
    const filters: string[] = (await api('GET /metadata/objects/pipeline/filters')).json();
    const plain: { path: string }[] = (await api('GET /'))
      .json()[0]
      .Entries.filter(({ method, path }: { method: string; path: string }) => method === 'GET' && !path.includes('{'));
    const all = [
      ...plain.map(({ path }) => path),
      ...filters.map((kind) => `/metadata/objects/pipeline/filters/${kind}/schema`),
    ];
    for (const path of all) expect([path, (await api(`GET ${path}`)).status]).toEqual([path, 200]);
    expect((await api('GET /logs')).text).toContain('proxy has started');
    expect((await api('GET /metrics')).text).toMatch(/^easegress_\w*requests_total\{listener=/m);
    expect((await api('GET /status/members')).json()).toMatchObject([{ options: { ClusterRole: 'secondary' } }]);
    expect(Object.keys((await api('GET /status/objects/web')).json())).toEqual([
      'eg-traffic-default/web/eg-default-name',
    ]);
  });

  it("serves Easegress's short names for kinds, which egctl reads from the server", async () => {
    const resources: { Kind: string; Aliases: string[]; Category: string }[] = (
      await api('GET /object-api-resources')
    ).json();
    const found = ['hs', 'pl', 'mp'].map((alias) => resources.find(({ Aliases }) => Aliases.includes(alias)));
    expect(found).toMatchObject([
      { Kind: 'HTTPServer' },
      { Kind: 'Pipeline' },
      { Kind: 'MQTTProxy', Category: 'TrafficGate' },
    ]);
    expect((await runCommand(getCommand, ['hs', ...server])).out).toMatch(/^web +HTTPServer/m);
  });

  it('stores custom data where filters read it, and passwords in a Secret', async () => {
    const kind = {
      name: 'credentials',
      idField: 'key',
      jsonSchema: { type: 'object', required: ['password'], properties: { password: { type: 'string' } } },
    };
    expect((await api('POST /customdatakinds', JSON.stringify(kind))).status).toBe(201);
    expect((await api('POST /customdata/credentials', 'key: ada')).json().message).toContain('password');
    expect((await api('POST /customdata/credentials/items', `list: [{ key: ada, password: ${canary} }]`)).status).toBe(
      200,
    );
    const check = { name: 'check', kind: 'Validator', basicAuth: { mode: 'ETCD' } };
    expect((await api('POST /objects', pipeline('users', check, mock('welcome')))).status).toBe(201);
    const login = { authorization: `Basic ${btoa(`ada:${canary}`)}` };
    await expect.poll(() => page('/users', login)).toBe('welcome');
    expect((await api('GET /customdata/credentials')).json()).toEqual([{ key: 'ada', password: '<redacted>' }]);
    expect(await file('configmap-custom-data.yaml')).not.toContain(canary);
    await api('POST /customdata/credentials/items', '{delete: [ada], list: [{ key: bob, password: other }]}');
    await expect.poll(() => page('/users', login)).toBe('401');
    expect((await api('GET /customdatakinds')).json()).toEqual([{ ...kind, len: 1 }]);
  });

  it('sets and shows the shared data of a WebAssembly filter', async () => {
    const code = wasmModule(drop(call('host_cluster_add_integer', 'counter', 1n))).toString('base64');
    await api('POST /objects', pipeline('count', { name: 'wasm', kind: 'WasmHost', code }, mock('counted')));
    await expect.poll(() => api('PUT /wasm/data/count/wasm', 'counter: 41').then(({ status }) => status)).toBe(200);
    expect(await page('/count')).toBe('counted');
    expect((await api('GET /wasm/data/count/wasm')).json()).toEqual({ counter: '42' });
    expect((await api('GET /wasm/data/count/other')).status).toBe(404);
  });
});

describe('apply, get, describe and delete', () => {
  it('work on objects of all kinds and namespaces', async () => {
    const service = 'apiVersion: v1\nkind: Service\nmetadata: { name: shop }\nspec: { ports: [{ port: 80 }] }\n';
    const input = `${service}---\n${pipeline('shop', mock('shop'))}\n`;
    const apply = () => runCommand(applyCommand, ['-f', '-', '-n', 'team', ...server], input);
    expect(await apply()).toMatchObject({
      code: 0,
      out: 'create Service shop successfully\ncreate Pipeline shop successfully\n',
    });
    expect((await apply()).out).toBe('update Service shop successfully\nupdate Pipeline shop successfully\n');
    const { out } = await runCommand(getCommand, ['pipelines', '-A', ...server]);
    expect(out).toMatch(/^hello +Pipeline +default +Served +web\.yaml:\d+$/m);
    expect(out).toMatch(/^shop +Pipeline +team +Unused +pipeline-team-shop\.yaml:1$/m);
    expect((await runCommand(describeCommand, ['httpserver/web', ...server])).out).toMatch(
      /Accepted=True[^]*port: \d+[^]*Figures:/,
    );
    expect((await runCommand(deleteCommand, ['all', '--all', '-n', 'team', ...server])).code).toBe(0);
    expect((await runCommand(getCommand, ['-n', 'team', ...server])).err).toBe(
      'there are no objects in the namespace team\n',
    );
  });

  it('apply custom data, and check it against a schema without `type`', async () => {
    const kind =
      'kind: CustomDataKind\nname: plans\nidField:\njsonSchema: { properties: { seats: { type: integer } } }\n';
    const apply = (seats: string) =>
      runCommand(
        applyCommand,
        ['-f', '-', ...server],
        `${kind}---\nkind: CustomData\nname: plans\nlist: [{ name: gold, seats: ${seats} }]\n`,
      );
    expect(await apply('5')).toEqual({
      code: 0,
      out: 'create CustomDataKind plans successfully\napply CustomData plans successfully\n',
      err: '',
    });
    expect(await apply('many')).toMatchObject({ code: 1, err: expect.stringContaining('gold does not fit') });
    expect((await api('GET /customdata/plans')).json()).toEqual([{ name: 'gold', seats: 5 }]);
  });

  it('list, show and delete custom data', async () => {
    const input = `kind: CustomDataKind\nname: hosts\nidField: host\n---\nkind: CustomData\nname: hosts\nlist: [{ host: a, rank: 1 }, { host: items }, { host: 7 }]\n`;
    const run = async (command: typeof getCommand, line: string) =>
      (await runCommand(command, [...line.split(' '), ...server], input)).out;
    await run(applyCommand, '-f -');
    expect(await run(getCommand, 'cdk')).toMatch(/^hosts +host +no +3$/m);
    expect(await run(describeCommand, 'customdata hosts a')).toBe('host: a\nrank: 1\n');
    await expect(run(deleteCommand, 'cd hosts a typo')).rejects.toThrow('not found: typo');
    await expect(run(deleteCommand, 'cd hosts')).rejects.toThrow('--all');
    await expect(run(getCommand, 'cd')).rejects.toThrow('name the kind');
    expect(await run(deleteCommand, 'cd hosts items')).toBe('delete CustomData hosts successfully\n');
    expect(await run(getCommand, 'CustomData/hosts')).toBe('HOST\n7\na\n');
    await run(deleteCommand, 'cd hosts --all');
    expect(await run(getCommand, 'cd hosts -o json')).toBe('[]\n');
    expect(await run(deleteCommand, '-f -')).toMatch(/CustomData hosts success.*\n.*CustomDataKind hosts success/);
    await run(deleteCommand, 'customdatakind plans');
    expect(await run(getCommand, 'cdk')).not.toMatch(/hosts|plans/);
  });

  it('apply nothing from a file with a typo, and explain what to do if no gateway is running', async () => {
    const typo = await runCommand(
      applyCommand,
      ['-f', '-', ...server],
      `${pipeline('early', mock(''))}\n---\nkind: Pipelin\n`,
    );
    expect(typo).toEqual({ code: 1, out: '', err: expect.stringContaining('did you mean `Pipeline`') });
    await expect(runCommand(getCommand, ['--server', String(await reservePort())])).rejects.toThrow('--api-addr');
  });
});
