// The admin endpoints of a process. Health and metrics are on a listener that the cluster can reach; /debug is on a
// second one, bound to loopback. A module that registers a page must redact its value, because only it has the schema.
//
// Both are plain node:http, because fastify would add 20 MB of memory to every sidecar.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { unescape } from 'node:querystring';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { serverTimeouts, listen, closeServer } from './http-server.ts';
import type { Log } from './log.ts';
import type { Metrics } from './metrics/metrics.ts';
import { sendMetrics } from './metrics/metrics-response.ts';
import { UnverifiedConnections } from './unverified-connections.ts';

export interface AdminOptions {
  readonly address: Address;
  /** null = no debug pages. */
  readonly debugPort: number | null;
  readonly metrics: Metrics;
  readonly log: Pick<Log, 'error'>;
  /** Why the process is not ready, or null when it is. */
  readonly notReady: () => string | null;
}

export type DebugPage = (query: Readonly<Record<string, string>>) => unknown;

/** Resolves to null if nothing has that name. */
export type NamedPage = (name: string, query: Readonly<Record<string, string>>) => Promise<unknown>;

export interface Admin extends AsyncDisposable {
  readonly port: number;
  /** 0 = no debug pages. */
  readonly debugPort: number;
  /** Serves the result of `page()`, awaited if necessary, as JSON under /debug/<name>. */
  debug(name: string, page: DebugPage): void;
  /** Like debug(), but for a POST, which may have side effects. */
  action(name: string, page: DebugPage): void;
  /** Like debug(), but under `<path>/<name>`, where `path` has two segments, such as `/status/objects`. */
  collection(path: string, page: NamedPage): void;
  /** Also serves the debug pages on a Unix socket, with further actions that only the socket has. */
  serveSocket(file: string, actions: Readonly<Record<string, DebugPage>>): Promise<void>;
}

/** Limits, per listener, the file descriptors that admin requests can take from traffic. */
const maxConnections = 256;
const plainText = 'text/plain; charset=utf-8';
const loopbackHost = /^(?:127\.0\.0\.1|localhost|\[::1\])(?::\d*)?$/;

interface DebugPages {
  readonly pages: Map<string, DebugPage>;
  readonly actions: Map<string, DebugPage>;
  readonly collections: Map<string, NamedPage>;
}

type Handler = (request: IncomingMessage, response: ServerResponse, path: string) => Promise<void>;

/** Resolves when both listeners are bound. */
export async function startAdmin(options: AdminOptions): Promise<Admin> {
  const known: DebugPages = { pages: new Map(), actions: new Map(), collections: new Map() };
  await using opened = new AsyncDisposableStack();
  const open = (name: string, address: Address, handle: Handler): Promise<number> =>
    listen(opened.adopt(pageServer(name, handle, options), closeServer), address);
  const port = await open('admin', options.address, adminHandler(options));
  const debugPort =
    options.debugPort === null
      ? 0
      : await open('debug', { host: '127.0.0.1', port: options.debugPort }, debugHandler(known));
  const servers = opened.move();
  return {
    port,
    debugPort,
    debug: (name, page) => void known.pages.set(name, page),
    action: (name, page) => void known.actions.set(name, page),
    collection: (path, page) => void known.collections.set(path, page),
    async serveSocket(file, actions) {
      const own = { get: (name: string) => (Object.hasOwn(actions, name) ? actions[name] : known.actions.get(name)) };
      const server = pageServer('socket', debugHandler({ ...known, actions: own }), options);
      await once(servers.adopt(server, closeServer).listen(file), 'listening');
    },
    [Symbol.asyncDispose]: () => servers.disposeAsync(),
  };
}

/** A failing page must not end the process. The failure is logged once until the page works again. */
function pageServer(name: string, handle: Handler, { log, metrics }: AdminOptions): Server {
  const failing = new Set<string>();
  const server = createServer(serverTimeouts, (request, response) => {
    const [path = ''] = (request.url ?? '').split('?');
    // The members of a collection count as one page, which bounds the set.
    const page = path.split('/', 3).join('/');
    handle(request, response, path).then(
      () => failing.delete(page),
      (error: unknown) => {
        if (!failing.has(page)) log.error({ err: error, page }, 'cannot render a page');
        failing.add(page);
        if (!response.headersSent) send(response, 500, `cannot render this page: ${messageOf(error)}\n`);
      },
    );
  });
  const unverifiedSockets = new UnverifiedConnections(server, maxConnections);
  const help = `Connections to the ${name} pages closed to make room for newer ones.`;
  metrics.counter({ name: `easegress_${name}_connections_turned_out_total`, help }, () => unverifiedSockets.turnedOut);
  return server;
}

function adminHandler({ metrics, notReady }: AdminOptions): Handler {
  return async (request, response, path) => {
    if (request.method !== 'GET' && request.method !== 'HEAD') return send(response, 405, '');
    if (path === '/metrics') return sendMetrics(request, response, metrics);
    if (path !== '/healthz' && path !== '/readyz') return send(response, 404, 'no such page\n');
    const reason = path === '/readyz' ? notReady() : null;
    send(response, reason === null ? 200 : 503, `${reason ?? 'ok'}\n`);
  };
}

type Actions = Pick<DebugPages['actions'], 'get'>;

function debugHandler({
  pages,
  actions,
  collections,
}: Omit<DebugPages, 'actions'> & { readonly actions: Actions }): Handler {
  return async ({ method, url = '', headers }, response, path) => {
    const { host = '', origin, 'sec-fetch-site': site } = headers;
    // A web page on this machine must not read these pages through DNS rebinding, or send requests to them.
    if (!loopbackHost.test(host) || origin !== undefined || site === 'cross-site' || site === 'same-site') {
      return send(
        response,
        403,
        'this port only accepts requests to a loopback address, and none from other websites\n',
      );
    }
    const json = (status: number, text: string): void =>
      send(response, status, text, 'application/json; charset=utf-8');
    const query = Object.fromEntries(new URLSearchParams(url.slice(path.length)));
    const [, group, second = '', name, more] = path.split('/');
    const isRead = method === 'GET' || method === 'HEAD';
    if (isRead && path === '/debug')
      return json(200, JSON.stringify([...pages.keys()].map((each) => `/debug/${each}`)));
    const known = isRead ? pages : method === 'POST' ? actions : undefined;
    const page = group === 'debug' && name === undefined ? known?.get(second) : undefined;
    if (page !== undefined) return json(200, `${JSON.stringify(await page(query), null, 2)}\n`);
    const collection = isRead && more === undefined ? collections.get(`/${group}/${second}`) : undefined;
    if (collection === undefined || name === undefined) return send(response, 404, 'no such page\n');
    const value = await collection(unescape(name), query);
    json(value === null ? 404 : 200, JSON.stringify(value ?? { code: 404, message: 'not found' }));
  };
}

function send(response: ServerResponse, status: number, body: string, type = plainText): void {
  response.statusCode = status;
  response.setHeader('content-type', type).end(body);
}
