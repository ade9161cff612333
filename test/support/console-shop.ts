// Ten objects with their servers and clients, for the console's tests and its screenshot in the README. One checkout
// server fails, one route names a missing pipeline, and the certificate expires soon.

import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAuthority, issueServer } from '#proxy/primitives/crypto/certificate.ts';
import { manifest, mock, object, pipeline, route, server } from './manifests.ts';
import { reservePort } from './ports.ts';
import { inline } from './tls-manifests.ts';
import { validFor } from './tls.ts';

export interface ConsoleShop extends AsyncDisposable {
  readonly files: Readonly<Record<string, string>>;
  readonly port: number;
  /** Resolves with the status, or with 0 while the port is closed. */
  ask(path: string, headers?: Readonly<Record<string, string>>): Promise<number>;
  /** Sends a typical mix of requests. */
  visit(): Promise<void>;
}

export async function startConsoleShop(): Promise<ConsoleShop> {
  const run = new AsyncDisposableStack();
  const origin = async (delayMs: number, failsEvery = Infinity): Promise<{ url: string }> => {
    let served = 0;
    const upstream = createServer((_request, response) => {
      response.statusCode = ++served % failsEvery === 0 ? 500 : 200;
      setTimeout(() => response.end('served\n'), delayMs * (1 + (served % 7) / 7));
    });
    await once(upstream.listen(0, '127.0.0.1'), 'listening');
    run.defer(() => upstream.close().closeAllConnections());
    // A server that listens on a port has an address of this type.
    return { url: `http://127.0.0.1:${(upstream.address() as AddressInfo).port}` };
  };
  const proxy = (...servers: { url: string }[]) => ({ name: 'proxy', kind: 'Proxy', pools: [{ servers }] });
  const [port, https] = [await reservePort(), await reservePort()];
  const paths = [
    route('/checkout', 'checkout'),
    route('/products', 'catalog'),
    route('/search', 'search'),
    { path: '/health', backend: 'health' },
    route('/', 'storefront'),
  ];
  const sorry = { name: 'sorry', kind: 'Mock', rules: [{ match: {}, code: 503, body: 'Please try again.\n' }] };
  const flow = [
    { filter: 'cors' },
    { filter: 'proxy', jumpIf: { '': 'END', serverError: 'sorry' } },
    { filter: 'sorry' },
  ];
  const certificate = issueServer(
    createAuthority('Shop CA', validFor(365)),
    'Shop CA',
    ['admin.shop.example'],
    validFor(12),
  );
  const objects = [
    object('HTTPServer', 'shop', { address: '127.0.0.1', port, rules: [{ host: 'shop.example', paths }] }),
    server('admin', https, [route('/reports', 'report'), route('/orders', 'orders')], inline(certificate)),
    pipeline('checkout', [{ name: 'cors', kind: 'CORSAdaptor' }, proxy(await origin(30), await origin(90, 2)), sorry], {
      flow,
    }),
    pipeline('catalog', [proxy(await origin(6), await origin(6))]),
    pipeline('search', [proxy(await origin(20))]),
    pipeline('storefront', [proxy(await origin(2))]),
    pipeline('orders', [proxy(await origin(2))]),
    mock('health', 'ok'),
    mock('reports', 'none'),
    mock('maintenance', 'Back soon.'),
  ];
  const ask: ConsoleShop['ask'] = (path, headers = {}) =>
    new Promise((resolve) => {
      get({ host: '127.0.0.1', port, path, headers: { host: `shop.example:${port}`, ...headers } }, (response) =>
        response.resume().on('end', () => resolve(response.statusCode ?? 0)),
      ).on('error', () => resolve(0));
    });
  const mix = [
    '/',
    '/',
    '/',
    '/',
    '/products/7',
    '/products/8',
    '/products/9',
    '/search?q=tea',
    '/checkout',
    '/health',
  ];
  return {
    files: { 'shop.yaml': manifest(...objects) },
    port,
    ask,
    visit: async () => void (await Promise.all(mix.map((path) => ask(path)))),
    [Symbol.asyncDispose]: () => run.disposeAsync(),
  };
}

/** 10,000 objects with 10,000 routes, from `/item-0/` to `/item-9999/`. The first 100 are for the host 127.0.0.1. */
export function manyRoutes(port: number): Record<string, string> {
  const names = Array.from({ length: 9900 }, (_, index) => `service-${index}`);
  const sites = Array.from({ length: 100 }, (_, site) => {
    const paths = Array.from({ length: 100 }, (_, index) => site * 100 + index).map((number) =>
      route(`/item-${number}/`, `service-${number % names.length}`),
    );
    return server(`site-${site}`, port, [], {
      rules: [{ host: site === 0 ? '127.0.0.1' : `site-${site}.example`, paths }],
    });
  });
  return { 'sites.yaml': manifest(...sites), 'services.yaml': manifest(...names.map((name) => mock(name, 'ok'))) };
}
