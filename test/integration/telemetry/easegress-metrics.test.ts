import { describe, expect, it } from 'vitest';
import { manifest, mock, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';

const common = 'clusterName="easegress",clusterRole="primary",instanceName="proxy-0"';
const web = `${common},httpServerName="web",kind="HTTPServer"`;

describe('the metrics of Easegress', () => {
  it('have its names, labels and buckets, and follow the objects', async () => {
    const [port, inner] = [await reservePort(), await reservePort()];
    const rules = [{ host: 'other.test', paths: [route('/', 'api')] }, { paths: [route('/api', 'api')] }];
    const missing = pipeline('missing', [{ name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 404 }] }]);
    const origin = server('origin', inner, [route('/api/missing', 'missing'), route('/', 'hello')]);
    await using world = await startWorld({
      via: 'in-process',
      flags: { 'easegress-metrics': 'true' },
      manifests: {
        'web.yaml': manifest(object('HTTPServer', 'web', { address: '127.0.0.1', port, rules })),
        'rest.yaml': manifest(proxying('api', inner), origin, missing, mock('hello', 'x'.repeat(600))),
      },
    });
    await world.get(port, '/', 'other.test');
    for (const target of ['/api', '/api/missing', '/no-route']) await world.get(port, target);

    const lines = await world.metrics();
    const pool = `${common},proxyName="proxy#proxy#main",kind="Proxy",loadBalancePolicy="roundRobin"`;
    const wanted = [
      `httpserver_health{${web}} 1`,
      `httpserver_total_requests{${web},backend="api"} 3`,
      `httpserver_total_error_requests{${web},backend="api"} 1`,
      `httpserver_requests_duration_bucket{${web},backend="api",le="8000"} 3`,
      `httpserver_requests_size_bytes_bucket{${web},backend="api",le="200"} 3`,
      `httpserver_responses_size_bytes_count{${web},backend="api"} 3`,
      `proxy_total_connections{${pool}} 3`,
      `proxy_total_error_connections{${pool}} 1`,
      `proxy_response_body_size_count{${pool}} 3`,
    ];
    expect(wanted.filter((line) => !lines.includes(line))).toEqual([]);
    const value = (name: string): number => Number(lines.find((line) => line.startsWith(name))?.split(' ')[1]);
    expect(value(`httpserver_responses_size_bytes_bucket{${web},backend="api",le="465.`)).toBe(1);
    expect(value(`httpserver_m1{${web}}`)).toBeGreaterThan(0);
    expect(value(`httpserver_p99{${web}}`)).toBeGreaterThan(0);
    expect(value(`httpserver_resp_size{${web}}`)).toBeGreaterThan(1200);

    await world.remove('web.yaml');
    expect(await world.metrics()).toContain(`httpserver_health{${web}} 0`);
  });

  it('are off by default', async () => {
    const port = await reservePort();
    const manifests = { 'web.yaml': manifest(server('web', port, [route('/', 'hello')]), mock('hello', 'x')) };
    await using world = await startWorld({ via: 'in-process', manifests });
    await world.get(port, '/');
    const lines = await world.metrics();
    expect(lines.filter((line) => /^(httpserver|proxy)_/.test(line))).toEqual([]);
    expect(lines).toContain('easegress_metrics_names 4');
  });
});
