// A gateway with caching pipelines in front of one server. Each test adds its own pages to the server.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type OutgoingHttpHeaders, type ServerResponse } from 'node:http';
import { type Answer, ask } from '../clients/answers.ts';
import { manifest, pipeline, route, server } from '../fixtures/manifests.ts';
import { reservePort } from '../ports.ts';
import { startWorld, type World, type WorldOptions } from './world.ts';

type Fields = Readonly<Record<string, unknown>>;
/** `count` starts at 1. */
type Handler = (response: ServerResponse, count: number, request: IncomingMessage) => unknown;

export interface Page {
  readonly path: string;
  /** What reached the server. */
  readonly requests: readonly IncomingMessage[];
  get(...fields: string[]): Promise<Answer>;
  send(method: string, ...fields: string[]): Promise<Answer>;
}

export interface CachedSite extends AsyncDisposable {
  readonly world: World;
  readonly port: number;
  readonly originPort: number;
  page(handler: Handler, pipeline?: string): Page;
  purge(request: Fields): Promise<unknown>;
}

/** A pipeline serves the paths below its name. `before`: filters in front of the Proxy. */
export async function startCachedSite(
  pipelines: Readonly<Record<string, { readonly memoryCache?: Fields; readonly before?: readonly Fields[] }>>,
  options: Partial<WorldOptions> = {},
): Promise<CachedSite> {
  const pages = new Map<string, { handler: Handler; requests: IncomingMessage[] }>();
  const origin = createServer((request, response) => {
    const page = pages.get(/page-\d+/.exec(request.url ?? '')?.[0] ?? '');
    page?.handler(response, page.requests.push(request), request);
  });
  const [port, originPort] = [await reservePort(), await reservePort()];
  await once(origin.listen(originPort, '127.0.0.1'), 'listening');
  const servers = [{ url: `http://127.0.0.1:${originPort}` }];
  const objects = Object.entries(pipelines).map(([name, { memoryCache = {}, before = [] }]) =>
    pipeline(name, [...before, { name: 'proxy', kind: 'Proxy', pools: [{ servers, memoryCache }] }]),
  );
  const routes = Object.keys(pipelines).map((name) => route(`/${name}/`, name));
  const manifests = { 'site.yaml': manifest(server('site', port, routes), ...objects) };
  const world = await startWorld({ manifests, via: 'in-process', ...options });
  return {
    world,
    port,
    originPort,
    page(handler, name = 'plain') {
      const id = `page-${pages.size}`;
      const path = `/${name}/${id}/`;
      const requests: IncomingMessage[] = [];
      pages.set(id, { handler, requests });
      const send = (method: string, ...fields: string[]): Promise<Answer> =>
        ask(port, [`${method} ${path} HTTP/1.1`, 'Host: a.test', ...fields, '', ''].join('\r\n'));
      return { path, requests, send, get: (...fields) => send('GET', ...fields) };
    },
    purge: (request) =>
      world
        .proxy()
        .runtime.fleet.answer('purge', { pipeline: 'default/plain', ...request }, new AbortController().signal),
    async [Symbol.asyncDispose]() {
      origin.close().closeAllConnections();
      await world[Symbol.asyncDispose]();
    },
  };
}

export const fresh = { 'Cache-Control': 'max-age=600' };

/** Responds with the number of the request. */
export function counting(headers: OutgoingHttpHeaders = fresh, status = 200): Handler {
  return (response, count) => response.writeHead(status, headers).end(String(count));
}

export function cacheStatus({ headers }: Answer): string {
  return headers.get('cache-status')?.join(', ') ?? '';
}
