import { describe, expect, it, vi } from 'vitest';
import { wasmCommand } from '#operator/commands/wasm-data.ts';
import { post } from '#test/support/clients/answers.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { readMirrored, startMirror } from '#test/support/servers/mirror.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { assemble, call, drop, value, wasmModule } from '#test/support/fixtures/wasm-modules.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const saying = (text: string): Buffer => wasmModule(call('host_resp_set_body', value(Buffer.from(text))));
const counting = wasmModule(
  drop(call('host_cluster_add_integer', 'counter', 1n)),
  call('host_resp_set_header', 'Count', call('host_cluster_get_string', 'counter')),
);

function site(port: number, ...filters: readonly Record<string, unknown>[]): string {
  const named = filters.map((filter, i) => ({ name: `f${i}`, kind: 'WasmHost', ...filter }));
  return manifest(server('web', port, [route('/', 'line')]), pipeline('line', named));
}

async function command(world: World, index: number, action: string, ...more: readonly string[]): Promise<string> {
  let output = '';
  const out = (text: string): void => void (output += text);
  const argv = [action, 'line', 'f0', ...more, '--debug', String(world.proxy(index).admin.debugPort)];
  await wasmCommand(argv, { env: {}, stdin: () => Promise.resolve(Buffer.alloc(0)), out, err: out, now: Date.now });
  return output.trim();
}

describe('WasmHost', () => {
  it('reloads code from a file or a ConfigMap, and keeps the old code if the new code is broken', async () => {
    const port = await reservePort();
    const manifests = { 'web.yaml': site(port, { code: 'a.wasm' }), 'a.wasm': saying('first') };
    await using world = await startWorld({ manifests, via: 'in-process' });
    const body = async (): Promise<string> => (await world.get(port, '/')).body;
    expect(await body()).toBe('first');
    await world.write('a.wasm', saying('second'));
    expect(await body()).toBe('second');

    await world.write('a.wasm', assemble({ without: ['wasm_run'] }));
    expect(await body()).toBe('second');
    expect(world.status('Pipeline line').diagnostics).toContainEqual(
      expect.objectContaining({
        code: 'ValueInvalid',
        path: 'spec.filters[0].code',
        message: expect.stringContaining('"a.wasm" cannot be used: the module does not export `wasm_run`') as string,
      }),
    );

    const binaryData = { module: saying('third').toString('base64') };
    await world.write(
      'code.yaml',
      manifest({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'code' }, binaryData }),
    );
    await world.write(
      'web.yaml',
      site(port, { code: { valueFrom: { configMapKeyRef: { name: 'code', key: 'module' } } } }),
    );
    expect(await body()).toBe('third');
  });

  // https://github.com/proxy-wasm/proxy-wasm-cpp-sdk/issues/146 and 124
  it('sends the right length with bodies that a module has replaced', async () => {
    const port = await reservePort();
    await using mirror = await startMirror('mirror');
    const proxy = { kind: 'Proxy', pools: [{ servers: [{ url: `http://127.0.0.1:${mirror.port}` }] }] };
    const before = wasmModule(
      call('host_req_set_body', value(Buffer.from('short'))),
      call('host_resp_set_cookie', 'a=1'),
    );
    const after = wasmModule(
      call('host_resp_set_body', call('host_resp_get_body')),
      call('host_resp_set_header', 'Content-Length', '3'),
    );
    const filters = [{ code: before.toString('base64') }, proxy, { code: after.toString('base64') }];
    await using world = await startWorld({ manifests: { 'web.yaml': site(port, ...filters) }, via: 'in-process' });
    const { body, headers } = await world.ask(port, post('/', 'a much longer body'));
    expect(readMirrored(body)).toMatchObject({ body: 'short', headers: { 'content-length': '5' } });
    expect([headers.get('content-length'), headers.get('set-cookie')]).toEqual([[String(body.length)], ['a=1']]);
  });

  it('counts across threads, proxies and restarts of either side, and lets users read and set the count', async () => {
    const port = await reservePort();
    const manifests = { 'web.yaml': site(port, { code: counting.toString('base64') }) };
    await using world = await startWorld({ manifests, proxies: 2, threads: 2 });
    const send = (count: number) =>
      Promise.all(Array.from({ length: count }, (_, i) => world.get(port + (i % 2) * portStep, '/')));
    const allShow = (expected: string): Promise<void> =>
      vi.waitFor(
        async () =>
          expect([await command(world, 0, 'list-data'), await command(world, 1, 'list-data')]).toEqual([
            expected,
            expected,
          ]),
        { timeout: 20_000, interval: 100 },
      );
    await send(100);
    await world.stopOperator();
    await send(20);
    await world.startOperator();
    await allShow("counter: '120'");

    await world.stopProxy(1);
    await world.startProxy(1);
    await world.applied();
    await allShow("counter: '120'");

    expect(await command(world, 0, 'apply-data', 'counter=1000')).toBe('set 1 key');
    await allShow("counter: '1000'");
    expect((await world.get(port + portStep, '/')).headers.get('count')).toEqual(['1001']);
    expect(await world.metrics()).toContain('easegress_shared_data_keys{pipeline="default/line",filter="f0"} 1');

    await command(world, 1, 'delete-data');
    await allShow('{}');
    await expect(command(world, 0, 'list-data', '-n', 'other')).rejects.toThrow(
      'other/line f0 has no shared data; these filters have: default/line f0',
    );
  }, 90_000);

  it('keeps shared data in the state folder', async () => {
    const port = await reservePort();
    const manifests = {
      'web.yaml': site(port, { code: counting.toString('base64'), sharedData: { values: { counter: '40' } } }),
    };
    await using world = await startWorld({ manifests, via: 'in-process', stateful: true });
    expect((await world.get(port, '/')).headers.get('count')).toEqual(['41']);
    await world.stopProxy(0);
    await world.startProxy(0);
    expect((await world.get(port, '/')).headers.get('count')).toEqual(['42']);
  });
});
