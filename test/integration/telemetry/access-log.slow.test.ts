// Tests the access log end to end, from objects and flags to a file and a collector.

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

function ingress(name: string, annotations: Readonly<Record<string, string>>) {
  const named = Object.entries(annotations).map(([key, value]) => [`easegress.ingress.kubernetes.io/${key}`, value]);
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'none', port: { number: 80 } } } }];
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name, annotations: Object.fromEntries(named) },
    spec: { rules: [{ host: `${name}.test`, http: { paths } }] },
  };
}

describe('the access log', () => {
  it('follows the settings of paths, servers, Ingresses and the proxy', async () => {
    const [port, http, https] = [await reservePort(), await reservePort(), await reservePort()];
    const paths = [
      route('/off', 'a', { accessLog: { enabled: false } }),
      route('/own', 'a', { accessLog: { sampleRate: 1 }, accessLogFormat: 'own {{Path}}{{Methd}}' }),
      route('/sampled', 'a'),
    ];
    const objects = manifest(
      server('web', port, paths, { accessLog: { sampleRate: 0, keepStatuses: [404, '5xx'] } }),
      mock('a', 'a'),
      ingress('quiet', { 'access-log-sample-rate': '0', 'access-log-keep-statuses': 'none' }),
      ingress('loud', { 'access-log-format': 'ingress {{Host}}', 'access-log-sample-rate': '10%' }),
    );
    await using world = await startWorld({
      manifests: { 'web.yaml': objects },
      operatorFlags: { 'ingress-ports': `${http},${https}` },
      flags: { 'access-log-format': 'text', 'access-log-template': 'proxy {{Path}} {{StatusCode}}' },
    });
    for (const target of ['/off', '/own', '/sampled', '/none']) await world.get(port, target);
    for (const host of ['quiet.test', 'loud.test']) await world.get(http, '/', host);
    await expect
      .poll(() => readFileSync(world.accessLog(), 'utf8'), { timeout: 20_000 })
      .toBe('own /own\nproxy /none 404\ningress loud.test\n');
    expect(await world.metrics()).toContain('easegress_access_log_sampled_out_total 2');
    expect(world.findings('HTTPServer web')).toEqual([
      'AccessLogSettingIgnored spec.rules[0].paths[1].accessLogFormat',
    ]);
    expect(world.findings('Ingress loud').join()).toMatch(/AccessLogSettingIgnored .*access-log-sample-rate/);
  });

  it('is rotated by two threads without losing a line', async () => {
    const port = await reservePort();
    const format = { accessLogFormat: `{{Path}} ${'x'.repeat(4000)}` };
    await using world = await startWorld({
      threads: 2,
      manifests: { 'web.yaml': manifest(server('web', port, [route('/', 'a')], format), mock('a', 'a')) },
      flags: { 'access-log-format': 'text', 'access-log-max-size': '1' },
    });
    await Promise.all(
      Array.from({ length: 8 }, async (_, client) => {
        await using connection = new KeptConnection(port);
        for (let i = 0; i < 50; i++) await connection.ask(get(`/${client}/${i}`));
      }),
    );
    await expect.poll(() => world.metrics(), { timeout: 20_000 }).toContain('easegress_access_log_lines_total 400');
    const files = readdirSync(world.dir).filter((name) => name.startsWith('access-0.log'));
    const text = files.map((name) => readFileSync(path.join(world.dir, name), 'utf8')).join('');
    expect(new Set(text.match(/^\/\d\/\d+ x{4000}$/gm)).size).toBe(400);
    expect(files).toContain('access-0.log.1');
  });

  it('reaches a collector that first asks for a retry', async () => {
    const batches: { readonly url: unknown; readonly key: unknown; readonly body: unknown }[] = [];
    await using collector = createServer((request, response) => {
      void buffer(request).then((bytes) => {
        const body: unknown = JSON.parse(gunzipSync(bytes).toString());
        batches.push({ url: request.url, key: request.headers['x-key'], body });
        return response.writeHead(batches.length === 1 ? 503 : 200).end();
      });
    });
    const [port, collectorPort] = [await reservePort(), await reservePort()];
    await once(collector.listen(collectorPort, '127.0.0.1'), 'listening');
    const fields = { accessLog: { fields: { verb: '{{Method}}' } } };
    await using world = await startWorld({
      manifests: { 'web.yaml': manifest(server('web', port, [route('/', 'a')], fields), mock('a', 'a')) },
      flags: {
        'access-log': 'off',
        'access-log-otlp': `http://127.0.0.1:${collectorPort}`,
        'access-log-otlp-protocol': 'http/json',
        'access-log-otlp-headers': 'X-Key=k',
        'restrict-upstreams': 'true',
      },
    });
    await world.get(port, '/a');
    await expect.poll(() => world.metrics(), { timeout: 20_000 }).toContain('easegress_access_log_exported_total 1');
    const record = {
      severityText: 'INFO',
      body: { stringValue: 'GET /a 200' },
      attributes: expect.arrayContaining([{ key: 'easegress.field.verb', value: { stringValue: 'GET' } }]),
    };
    const batch = { url: '/v1/logs', key: 'k', body: { resourceLogs: [{ scopeLogs: [{ logRecords: [record] }] }] } };
    expect(batches).toMatchObject([batch, batch]);
  });
});
