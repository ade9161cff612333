import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { maxRules } from '#operator/resources/http-server/http-server.ts';
import { manifest, mock, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

// An edit that makes an object invalid takes nothing down: the previous version keeps serving until the operator
// restarts.

type Fields = Readonly<Record<string, unknown>>;

let world: World;
let port = 0;
const mocked = { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'hello' }] };
const sound = {
  web: server('web', 0, [route('/', 'hello')]),
  hello: pipeline('hello', [mocked]),
};

beforeAll(async () => {
  port = await reservePort();
  world = await startWorld({ manifests: { 'web.yaml': web(), 'hello.yaml': manifest(mock('hello', 'hello')) } });
});
afterAll(() => world[Symbol.asyncDispose]());

function web(fields: Fields = {}): string {
  return manifest(server('web', port, [route('/', 'hello')], fields));
}

async function answer(): Promise<string> {
  const { status, body } = await world.get(port, '/');
  return status === 200 ? body : String(status);
}

describe('an edit that makes an object invalid', () => {
  const addresses = Array.from({ length: 10_001 }, (_, n) => `10.1.${n >> 8}.${n & 255}`);
  const rules = Array.from({ length: maxRules + 1 }, (_, n) => ({ host: `h${n}.test`, paths: [route('/', 'hello')] }));

  it.each<[title: string, file: string, text: () => string, finding: string]>([
    ['a rule too many', 'web.yaml', () => web({ rules }), 'InvalidField spec.rules'],
    [
      '10,001 blocked addresses',
      'web.yaml',
      () => web({ ipFilter: { blockIPs: addresses } }),
      'InvalidField spec.ipFilter.blockIPs',
    ],
    ['a misspelt field', 'web.yaml', () => web({ ipFliter: {} }), 'UnknownProtectingField spec.ipFliter'],
    ['a port that is none', 'web.yaml', () => web({ port: 'http' }), 'InvalidField spec.port'],
    ['a path without a backend', 'web.yaml', () => web({ rules: [{ paths: [{}] }] }), 'BackendMissing'],
    [
      'a filter that is misspelt',
      'hello.yaml',
      () => manifest(pipeline('hello', [{ ...mocked, kind: 'Mokc' }])),
      'UnknownFilterKind spec.filters[0].kind',
    ],
    [
      'a flow that names no filter',
      'hello.yaml',
      () => manifest(pipeline('hello', [mocked], { flow: [{ filter: 'mokc' }] })),
      'UnknownFlowFilter spec.flow[0].filter',
    ],
  ])('leaves the previous version serving: %s', async (_, file, text, finding) => {
    const [name, before] = file === 'web.yaml' ? ['HTTPServer web', web()] : ['Pipeline hello', manifest(sound.hello)];
    await world.write(file, text());
    expect(await answer()).toBe('hello');
    expect(world.findings(name)[0]).toContain(finding);
    expect(world.condition(name, 'Accepted')).toMatchObject({ status: 'False', reason: finding.split(' ')[0] });
    expect(world.condition(name, 'Programmed')).toMatchObject({ status: 'False', reason: 'EarlierVersionServed' });
    await world.until('it is printed', () =>
      world.printed.some((line) => line.includes(`${finding.split(' ')[0]})`) && line.includes('EarlierVersionServed')),
    );
    await world.write(file, before);
    expect(world.findings(name)).toEqual([]);
    expect(world.condition(name, 'Programmed').status).toBe('True');
  });

  it('can be followed by a valid edit or a removal, which takes effect at once', async () => {
    const text = (body: string, kind = 'Mock') =>
      manifest(pipeline('hello', [{ ...mocked, kind, rules: [{ match: {}, code: 200, body }] }]));
    await world.write('hello.yaml', text('one'));
    await world.write('hello.yaml', text('two', 'Mokc'));
    await world.write('hello.yaml', text('three', 'Mcok'));
    expect(await answer()).toBe('one');
    await world.write('hello.yaml', text('four'));
    expect(await answer()).toBe('four');
    await world.write('hello.yaml', text('five', 'Mokc'));
    await world.remove('hello.yaml');
    expect(await answer()).toBe('503');
    // A new object has no previous version.
    await world.write('hello.yaml', text('six', 'Mokc'));
    expect(await answer()).toBe('503');
    await world.write('hello.yaml', text('hello'));
    expect(await answer()).toBe('hello');
  });

  it('removes nothing that its file defined before, even if the object has moved to that file', async () => {
    const both = (pipelineName: string, fields: Fields = {}): string =>
      manifest(server('web', port, [route('/', pipelineName)], fields), mock(pipelineName, pipelineName));
    await world.write('both.yaml', both('one'));
    await world.remove('web.yaml');
    expect(await answer()).toBe('one');
    await world.write('both.yaml', both('two', { prot: 1, port: 'http' }));
    expect(await answer()).toBe('one');
    await world.write('both.yaml', both('two'));
    expect(await answer()).toBe('two');
    expect(world.control.store.get('Pipeline/default/one')).toBeUndefined();
    await world.write('web.yaml', web());
    await world.remove('both.yaml');
    expect(await answer()).toBe('hello');
  });

  it('neither drops a protection that it removes, nor applies one that is not implemented', async () => {
    const blocked = { ipFilter: { blockIPs: ['127.0.0.1'] } };
    await world.write('web.yaml', web(blocked));
    expect(await answer()).toBe('403');
    await world.write('web.yaml', web({ keepAliveTimeout: 'long' }));
    expect(await answer()).toBe('403');
    await world.write('web.yaml', web());
    expect(await answer()).toBe('hello');
    await world.write('web.yaml', web({ autoCert: true }));
    expect(await answer()).toBe('hello');
    await world.write('web.yaml', web());
  });

  it('leaves the previous version serving only until a restart', async () => {
    await world.write('web.yaml', web({ ipFliter: {} }));
    expect(await answer()).toBe('hello');
    await world.stopOperator();
    await world.startOperator();
    await world.applied();
    expect(await answer()).toBe('503');
    await world.write('web.yaml', web());
    expect(await answer()).toBe('hello');
  });

  it('does not include an edit that only refers to a missing object', async () => {
    await world.write('web.yaml', web({ rules: [{ paths: [route('/new', 'later'), route('/', 'hello')] }] }));
    expect((await world.get(port, '/new')).status).toBe(503);
    await world.write('later.yaml', manifest(object('Pipeline', 'later', { filters: [mocked] })));
    expect((await world.get(port, '/new')).body).toBe('hello');
    await world.write('web.yaml', web());
  });
});
