import { createServer } from 'node:http';
import { expect, it } from 'vitest';
import { listen } from '#test/support/ports.ts';
import { createApiClient } from './client.ts';
import { clusterProxy } from './cluster-proxy.ts';

const server = 'https://api.corp.test:6443';
const HTTPS_PROXY = 'http://proxy.test:3128';

it.each([
  ['proxy-url before all others', server, 'http://own.test', { HTTPS_PROXY, NO_PROXY: '*' }, 'http://own.test'],
  ['the variable', server, '', { HTTPS_PROXY }, HTTPS_PROXY],
  ['the variable in small letters, without a scheme', server, '', { https_proxy: 'proxy.test:3128' }, HTTPS_PROXY],
  ['none for a server in cleartext', 'http://api.corp.test', '', { HTTPS_PROXY }, ''],
  ['none for an exempt domain', server, '', { HTTPS_PROXY, NO_PROXY: 'other.test, corp.test' }, ''],
  ['none for a name below a domain with a dot', server, '', { HTTPS_PROXY, no_proxy: '.corp.test' }, ''],
  ['one for a domain that only ends alike', server, '', { HTTPS_PROXY, NO_PROXY: 'rp.test' }, HTTPS_PROXY],
  ['one where the exemption has another port', server, '', { HTTPS_PROXY, NO_PROXY: 'corp.test:443' }, HTTPS_PROXY],
  ['none for an exempt network', 'https://10.1.2.3:6443', '', { HTTPS_PROXY, NO_PROXY: '10.0.0.0/8' }, ''],
  ['none for an exempt IPv6 address', 'https://[fd00::1]:6443', '', { HTTPS_PROXY, NO_PROXY: '[fd00::1]:6443' }, ''],
  ['none for this machine', 'https://127.0.0.1:6443', '', { HTTPS_PROXY }, ''],
])('the proxy to a cluster is %s', (...[, url, configured, env, expected]) => {
  expect(clusterProxy(url, configured, env)).toBe(expected);
});

it('sends requests through the proxy', async () => {
  const asked: (string | undefined)[] = [];
  const proxy = createServer(({ url }, response) => {
    asked.push(url);
    response.end('{}');
  });
  const port = await listen(proxy);
  const access = { ca: '', certificate: '', key: '', token: '' };
  using client = createApiClient({
    server: 'http://api.corp.test:8080',
    serverName: '',
    insecure: false,
    proxy: `http://127.0.0.1:${port}`,
    namespace: 'default',
    access: () => Promise.resolve(access),
    forget: () => undefined,
  });
  await client.request({ path: '/version' });
  proxy.close();
  expect(asked).toEqual(['http://api.corp.test:8080/version']);
});
