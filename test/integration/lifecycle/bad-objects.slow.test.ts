import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { get } from '#test/support/clients/answers.ts';
import { manifest, mock, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type Via, type World } from '#test/support/gateway/world.ts';

// Each bad object is in its own file next to a healthy object, which must serve before, during and after the test.

describe.each<Via>(['stream', 'in-process'])('bad objects, by %s', (via) => {
  let world: World;
  let port = 0;
  /** The port of the server that each test defines for itself. */
  let own = 0;
  let files = 0;
  const rest: AsyncDisposable[] = [];

  beforeAll(async () => {
    port = await reservePort();
    const good = manifest(server('good', port, [route('/', 'good')]), mock('good', 'good'));
    world = await startWorld({ via, manifests: { 'good.yaml': good } });
    rest.push(world);
  });

  afterAll(async () => {
    for (const each of rest) await each[Symbol.asyncDispose]();
  });

  /**
   * Writes the file, runs `check` and removes the file. Checks after each step that the healthy object still serves.
   */
  async function withFile(text: (own: number) => string, check: (name: string) => Promise<void>): Promise<void> {
    own = await reservePort();
    const name = `bad-${files++}.yaml`;
    await world.write(name, text(own));
    try {
      expect((await world.get(port, '/')).body).toBe('good');
      await check(name);
      expect((await world.get(port, '/')).body).toBe('good');
    } finally {
      await world.remove(name);
    }
    expect((await world.get(port, '/')).body).toBe('good');
  }

  it('broken YAML is reported with its line, the other documents serve, and all serve once it is fixed', () =>
    withFile(
      (at) =>
        `${manifest(server('web', at, [route('/a', 'a'), route('/b', 'b')]), mock('a', 'a'))}\n---\nkind: [Pipeline\nname: b\n`,
      async (name) => {
        const [finding] = world.fileFindings(name);
        expect(finding).toMatchObject({ code: 'InvalidYaml', severity: 'error' });
        expect(finding?.message).toMatch(new RegExp(`^${name}:\\d+: `));
        expect((await world.get(own, '/a')).body).toBe('a');
        expect((await world.get(own, '/b')).status).toBe(503);
        const mended = manifest(
          server('web', own, [route('/a', 'a'), route('/b', 'b')]),
          mock('a', 'a'),
          mock('b', 'b'),
        );
        await world.write(name, mended);
        expect((await world.get(own, '/b')).body).toBe('b');
        expect(world.fileFindings(name)).toEqual([]);
      },
    ));

  it('broken YAML leaves the last readable version serving', () =>
    withFile(
      (at) => manifest(server('web', at, [route('/', 'a')]), mock('a', 'before')),
      async (name) => {
        await world.write(name, '{{{ not yaml');
        expect(world.fileFindings(name)).toMatchObject([{ code: 'InvalidYaml' }, { code: 'EarlierVersionServed' }]);
        expect((await world.get(own, '/')).body).toBe('before');
      },
    ));

  it('an unknown kind is reported with its location and the closest known kind', () =>
    withFile(
      (at) => manifest(server('web', at, [route('/', 'a')]), mock('a', 'a'), object('HttpSrever', 'x', { port: at })),
      async (name) => {
        const [finding] = world.fileFindings(name);
        expect(finding).toMatchObject({ code: 'UnknownKind' });
        expect(finding?.message).toContain('did you mean `HTTPServer`');
        expect((await world.get(own, '/')).body).toBe('a');
      },
    ));

  it('an unknown field gets a warning with its path and the closest known name, and the object serves', () =>
    withFile(
      (at) => manifest(server('web', at, [route('/', 'a', { rewriteTraget: '/x' })]), mock('a', 'a')),
      async () => {
        expect(world.findings('HTTPServer web')).toEqual(['UnknownField spec.rules[0].paths[0].rewriteTraget']);
        expect(world.condition('HTTPServer web', 'Accepted')).toMatchObject({
          status: 'True',
          reason: 'AcceptedWithWarnings',
          message: expect.stringContaining('rewriteTarget'),
        });
        expect((await world.get(own, '/')).body).toBe('a');
      },
    ));

  it('a path with a missing pipeline returns an empty 503 until the pipeline exists, and other paths serve', () =>
    withFile(
      (at) => manifest(server('web', at, [route('/gone', 'later'), route('/', 'a')]), mock('a', 'a')),
      async () => {
        expect(world.findings('HTTPServer web')).toEqual(['PipelineNotFound spec.rules[0].paths[0].backend']);
        expect(world.condition('HTTPServer web', 'ResolvedRefs')).toMatchObject({
          status: 'False',
          reason: 'PipelineNotFound',
        });
        expect(await world.get(own, '/gone')).toMatchObject({ status: 503, body: '' });
        expect((await world.get(own, '/')).body).toBe('a');
        await world.write('later.yaml', manifest(mock('later', 'here')));
        expect((await world.get(own, '/gone')).body).toBe('here');
        expect(world.findings('HTTPServer web')).toEqual([]);
        await world.remove('later.yaml');
      },
    ));

  it('a rule with too many paths gets one error and returns 503, while its neighbour and a rule with 2,000 hosts serve', () =>
    withFile(
      (at) => {
        const paths = Array.from({ length: 2001 }, (_, i) => route(`/${i}`, 'a'));
        const hosts = Array.from({ length: 1998 }, (_, i) => ({ value: `h${i}.test` }));
        const rules = [
          { host: 'long.test', paths },
          { hosts, paths: [route('/', 'a')] },
          { host: 'next.test', paths: [route('/', 'a')] },
        ];
        return manifest(server('web', at, [], { rules }), mock('a', 'a'));
      },
      async () => {
        expect(world.findings('HTTPServer web')).toEqual(['InvalidField spec.rules[0].paths']);
        const ask = async (host: string): Promise<number> => (await world.ask(own, get('/7', host))).status;
        expect(await ask('long.test')).toBe(503);
        for (const host of ['h0.test', 'h1997.test', 'next.test']) expect([host, await ask(host)]).toEqual([host, 200]);
      },
    ));

  it.each(['Ordered', 'RadixTree'])(
    'a rule or pipeline too large for a message is reported, and is the only one to return 503 (%s)',
    (routerKind) =>
      withFile(
        (at) => {
          const headers = [{ key: 'x-a', values: Array.from({ length: 900 }, (_, i) => `value-${i}`) }];
          const paths = Array.from({ length: 100 }, (_, i) => ({ path: `/${i}`, backend: 'a', headers }));
          const rules = [
            { host: 'large.test', paths },
            { host: 'next.test', paths: [{ path: '/7', backend: 'a' }] },
            { host: 'body.test', paths: [{ path: '/7', backend: 'large' }] },
          ];
          return manifest(
            server('web', at, [], { rules, routerKind }),
            mock('a', 'a'),
            mock('large', 'x'.repeat(1_048_576)),
          );
        },
        async () => {
          expect(world.findings('HTTPServer web')).toEqual([
            'InvalidField spec.rules[0]',
            'PipelineInvalid spec.rules[2].paths[0].backend',
          ]);
          expect(world.findings('Pipeline large')).toEqual(['InvalidField spec.filters[0]']);
          const ask = async (host: string): Promise<number> => (await world.ask(own, get('/7', host))).status;
          expect(await Promise.all(['large.test', 'next.test', 'body.test'].map(ask))).toEqual([503, 200, 503]);
        },
      ),
  );

  it('a filter of an unknown kind is rejected with its path and returns 503, while other paths serve', () =>
    withFile(
      (at) =>
        manifest(
          server('web', at, [route('/bad', 'bad'), route('/', 'a')]),
          mock('a', 'a'),
          pipeline('bad', [{ name: 'x', kind: 'Porxy' }]),
        ),
      async () => {
        expect(world.findings('Pipeline bad')).toEqual(['UnknownFilterKind spec.filters[0].kind']);
        expect(world.condition('Pipeline bad', 'Accepted')).toMatchObject({
          status: 'False',
          message: expect.stringContaining('Proxy'),
        });
        expect(world.findings('HTTPServer web')).toEqual(['PipelineInvalid spec.rules[0].paths[0].backend']);
        expect((await world.get(own, '/bad')).status).toBe(503);
        expect((await world.get(own, '/')).body).toBe('a');
      },
    ));

  it("a filter field of the wrong type is rejected with the field's path", () =>
    withFile(
      (at) =>
        manifest(
          server('web', at, [route('/bad', 'bad'), route('/', 'a')]),
          mock('a', 'a'),
          pipeline('bad', [{ name: 'x', kind: 'Mock', rules: [{ match: {}, code: 'many' }] }]),
        ),
      async () => {
        expect(world.findings('Pipeline bad')).toEqual(['InvalidField spec.filters[0].rules[0].code']);
        expect((await world.get(own, '/bad')).status).toBe(503);
        expect((await world.get(own, '/')).body).toBe('a');
      },
    ));

  it('a backward jumpIf is rejected with its path, and never loops', () =>
    withFile(
      (at) => {
        const filters = ['one', 'two'].map((name) => ({ name, kind: 'Mock', rules: [{ match: {}, code: 200 }] }));
        const flow = [{ filter: 'one' }, { filter: 'two', jumpIf: { mocked: 'one' } }];
        return manifest(
          server('web', at, [route('/bad', 'bad'), route('/', 'a')]),
          mock('a', 'a'),
          pipeline('bad', filters, { flow }),
        );
      },
      async () => {
        expect(world.findings('Pipeline bad')).toEqual(['InvalidJumpTarget spec.flow[1].jumpIf.mocked']);
        expect((await world.get(own, '/bad')).status).toBe(503);
        expect((await world.get(own, '/')).body).toBe('a');
      },
    ));

  it('a file with an alias bomb is rejected in bounded memory, and other files still serve', () =>
    withFile(
      () => {
        const lines = ['a0: &a0 [lol, lol, lol, lol, lol, lol, lol, lol, lol, lol]'];
        for (let i = 1; i <= 12; i++)
          lines.push(
            `a${i}: &a${i} [${Array(10)
              .fill(`*a${i - 1}`)
              .join(', ')}]`,
          );
        return `kind: Pipeline\nname: bomb\n${lines.join('\n')}\n`;
      },
      async (name) => {
        expect(world.fileFindings(name)).toMatchObject([{ code: 'FileTooLarge' }]);
        expect(() => world.status('Pipeline bomb')).toThrow('no status');
      },
    ));

  it('if two servers claim one port with different settings, the first serves and the second reports the conflict', () =>
    withFile(
      (at) =>
        manifest(
          server('a-first', at, [route('/', 'a')]),
          server('b-second', at, [route('/b', 'b')], { keepAlive: false }),
          mock('a', 'a'),
          mock('b', 'b'),
        ),
      async () => {
        expect(world.findings('HTTPServer b-second')).toContain('PortSettingConflict spec.keepAlive');
        expect(world.condition('HTTPServer b-second', 'Accepted')).toMatchObject({
          status: 'False',
          reason: 'PortSettingConflict',
          message: expect.stringContaining('a-first'),
        });
        expect(world.findings('HTTPServer a-first')).toEqual([]);
        const answer = await world.get(own, '/b');
        expect([answer.body, answer.headers.has('connection')]).toEqual(['a', false]);
      },
    ));

  it('an edit that the proxy rejects is reported on the object, and the previous build keeps serving', () =>
    withFile(
      (at) =>
        manifest(
          server('web', at, [{ path: '/u/{id}', rewriteTarget: '/v/{id}', backend: 'a' }], { routerKind: 'RadixTree' }),
          mock('a', 'a'),
        ),
      async (name) => {
        expect((await world.get(own, '/u/7')).body).toBe('a');
        const paths = [{ path: '/u/{id}', rewriteTarget: '/v/{nobody}', backend: 'a' }];
        await world.write(name, manifest(server('web', own, paths, { routerKind: 'RadixTree' }), mock('a', 'a')));
        await world.until('it is told', () => world.condition('HTTPServer web', 'Programmed').status === 'False');
        expect(world.condition('HTTPServer web', 'Programmed')).toMatchObject({
          reason: 'BuildFailed',
          message: expect.stringContaining('nobody'),
        });
        expect((await world.get(own, '/u/7')).body).toBe('a');
      },
    ));

  it('a route that the proxy could never build returns 503, while the other routes serve', () =>
    withFile(
      (at) => {
        const tls = { mtls: { rootCertBase64: Buffer.from('no certificate').toString('base64') } };
        return manifest(
          server('web', at, [route('/bad', 'bad'), route('/', 'a')]),
          mock('a', 'a'),
          proxying('bad', 1, { servers: [{ url: 'https://127.0.0.1:1' }] }, tls),
        );
      },
      async () => {
        expect((await world.get(own, '/bad')).status).toBe(503);
        expect((await world.get(own, '/')).body).toBe('a');
        await world.until('it is told', () => world.condition('Pipeline bad', 'Programmed').status === 'False');
        expect(world.condition('Pipeline bad', 'Programmed').message).toContain(
          '`mtls.rootCertBase64` is not a certificate in PEM',
        );
      },
    ));
});
