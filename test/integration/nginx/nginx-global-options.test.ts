import { expect, it } from 'vitest';
import { nginxIngress, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';

const configMap = (name: string, data: object) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'edge' },
  data,
});

it("applies the options of the controller's ConfigMap to the class nginx only", async () => {
  const config = {
    'add-headers': 'edge/out',
    'proxy-set-headers': 'edge/in',
    'block-user-agents': '~*bot, "Old Browser"',
    'block-referers': '~spam',
    'http-redirect-code': 301,
    'use-gzip': true,
    'enable-brotli': true,
  };
  const objects = [
    configMap('out', { 'X-Frame-Options': 'DENY' }),
    configMap('in', { 'X-Asked': '$host', 'X-Country': '$geoip_country_code' }),
    nginxIngress('a.test', { 'from-to-www-redirect': 'true' }),
    nginxIngress('own', { 'proxy-body-size': '1m' }, { spec: { ingressClassName: 'easegress' } }),
  ];
  await using world = await startNginxWorld(objects, { 'nginx-config': JSON.stringify(config) });
  const answer = await world.ask('a.test', '/', 'X-Country: forged', 'User-Agent: Old Browser 2');
  const { headers } = seenBy(answer);
  expect([answer.headers.get('x-frame-options'), headers['x-asked'], headers['x-country']]).toEqual([
    ['DENY'],
    'a.test',
    undefined,
  ]);
  for (const field of ['User-Agent: A BOT', 'User-Agent: old browser', 'Referer: http://spam.test/']) {
    expect([await world.outcome('a.test', '/', field), await world.outcome('own', '/', field)]).toEqual([
      '403',
      'app /',
    ]);
  }
  for (const encoding of ['gzip', 'br']) {
    expect((await world.ask('a.test', '/', `Accept-Encoding: ${encoding}`)).headers.get('content-encoding')).toEqual([
      encoding,
    ]);
  }
  expect(await world.outcome('www.a.test', '/')).toBe('301 http://a.test/');
});
