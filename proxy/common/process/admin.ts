// The admin endpoints of a process. Health and metrics are on a listener that the cluster can reach; /debug is on a
// second one, bound to loopback. A module that registers a page must redact its value, because only it has the schema.
//
// The first listener is plain node:http: fastify costs 20 MB of memory, which a sidecar without debug pages saves.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Log } from './log.ts';
import type { Metrics } from './metrics/metrics.ts';
import { sendMetrics } from './metrics/metrics-response.ts';
import { UnverifiedConnections } from './unverified-connections.ts';

export interface AdminOptions {
  readonly address: { readonly host: string; readonly port: number };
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
}

/** Resolves when both listeners are bound. */
export async function startAdmin(options: AdminOptions): Promise<Admin> {
  const pages = new Map<string, DebugPage>();
  const actions = new Map<string, DebugPage>();
  const collections = new Map<string, NamedPage>();
  const faults = new PageFaults(options.log);
  const open = await openPages(options, faults);
  try {
    const debug =
      options.debugPort === null
        ? null
        : await openDebug(options.debugPort, options.metrics, { pages, actions, collections, faults });
    return {
      port: (open.address() as AddressInfo).port,
      debugPort: debug?.port ?? 0,
      debug: (name, page) => void pages.set(name, page),
      action: (name, page) => void actions.set(name, page),
      collection: (path, page) => void collections.set(path, page),
      async [Symbol.asyncDispose]() {
        await Promise.all([close(open), debug?.[Symbol.asyncDispose]()]);
      },
    };
  } catch (error) {
    await close(open);
    throw error;
  }
}

/** A failing page must not end the process. The failure is logged once until the page works again. */
class PageFaults {
  private readonly log: AdminOptions['log'];
  private readonly failing = new Set<string>();

  constructor(log: AdminOptions['log']) {
    this.log = log;
  }

  made(page: string): void {
    this.failing.delete(page);
  }

  /** Returns the body of the 500 response. */
  failed(page: string, error: unknown): string {
    if (!this.failing.has(page)) this.log.error({ err: error, page }, 'cannot render a page');
    this.failing.add(page);
    return `cannot render this page: ${error instanceof Error ? error.message : String(error)}\n`;
  }
}

async function openPages(options: AdminOptions, faults: PageFaults): Promise<Server> {
  const server = createServer(timeouts, (request, response) => {
    const [page = ''] = (request.url ?? '').split('?');
    answer(request, response, { ...options, page }).then(
      () => faults.made(page),
      (error: unknown) => {
        const text = faults.failed(page, error);
        if (!response.headersSent) response.writeHead(500).end(text);
      },
    );
  });
  bound(server, 'admin', options.metrics);
  const { host, port } = options.address;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  server.once('error', reject);
  server.listen({ port, host: host === '' ? undefined : host }, resolve);
  await promise;
  return server;
}

/** Limits, per listener, the file descriptors that admin requests can take from traffic. */
const maxConnections = 256;
/** Milliseconds. */
const timeouts = { headersTimeout: 5_000, requestTimeout: 10_000, connectionsCheckingInterval: 1_000 };

function bound(server: Server, listener: string, metrics: Metrics): void {
  const unverifiedSockets = new UnverifiedConnections(server, maxConnections);
  metrics.counter(
    {
      name: `easegress_${listener}_connections_turned_out_total`,
      help: `Connections to the ${listener} pages closed to make room for newer ones.`,
    },
    () => unverifiedSockets.turnedOut,
  );
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  { page, metrics, notReady }: AdminOptions & { readonly page: string },
): Promise<void> {
  const send = (status: number, body: string): void => {
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' });
    response.end(request.method === 'HEAD' ? undefined : body);
  };
  if (request.method !== 'GET' && request.method !== 'HEAD') return send(405, '');
  switch (page) {
    case '/healthz':
      return send(200, 'ok\n');
    case '/readyz': {
      const reason = notReady();
      return send(reason === null ? 200 : 503, `${reason ?? 'ok'}\n`);
    }
    case '/metrics':
      return sendMetrics(request, response, metrics);
    default:
      return send(404, 'no such page\n');
  }
}

function close(server: Server): Promise<void> {
  server.closeAllConnections();
  return new Promise((resolve) => server.close(() => resolve()));
}

interface DebugPages {
  readonly pages: ReadonlyMap<string, DebugPage>;
  readonly actions: ReadonlyMap<string, DebugPage>;
  readonly collections: ReadonlyMap<string, NamedPage>;
  readonly faults: PageFaults;
}

async function openDebug(
  port: number,
  metrics: Metrics,
  { pages, actions, collections, faults }: DebugPages,
): Promise<AsyncDisposable & { readonly port: number }> {
  // Use the default export: a bundled CommonJS package has no other.
  const { default: fastify } = await import('fastify');
  const server = fastify({
    logger: false,
    forceCloseConnections: true,
    http: timeouts,
    routerOptions: { maxParamLength: 1024 },
  });
  bound(server.server, 'debug', metrics);
  // A web page on this machine must not read these pages through DNS rebinding, or send requests to them.
  server.addHook('onRequest', async (request, reply) => {
    const { origin, 'sec-fetch-site': site } = request.headers;
    if (!loopbackHosts.has(request.hostname) || origin !== undefined || site === 'cross-site' || site === 'same-site') {
      await reply
        .code(403)
        .send('this port only accepts requests to a loopback address, and none from other websites\n');
    }
  });
  server.get('/debug', () => [...pages.keys()].map((name) => `/debug/${name}`));
  const show = (known: ReadonlyMap<string, DebugPage>) => async (request: FastifyRequest, reply: FastifyReply) => {
    const { name } = request.params as { name: string };
    const page = known.get(name);
    if (page === undefined) return reply.code(404).send('no such page\n');
    let text: string;
    try {
      text = `${JSON.stringify(await page(request.query as Record<string, string>), null, 2)}\n`;
    } catch (error) {
      return reply.code(500).send(faults.failed(`/debug/${name}`, error));
    }
    faults.made(`/debug/${name}`);
    return reply.type('application/json').send(text);
  };
  server.get('/debug/:name', show(pages));
  server.post('/debug/:name', show(actions));
  server.get('/:group/:collection/:name', async (request, reply) => {
    const { group, collection, name } = request.params as Record<'group' | 'collection' | 'name', string>;
    const page = collections.get(`/${group}/${collection}`);
    if (page === undefined) return reply.code(404).send('no such page\n');
    const value = await page(name, request.query as Record<string, string>);
    return value === null ? reply.code(404).send({ code: 404, message: 'not found' }) : reply.send(value);
  });
  await server.listen({ host: '127.0.0.1', port });
  return {
    port: (server.server.address() as AddressInfo).port,
    [Symbol.asyncDispose]: () => server.close(),
  };
}

const loopbackHosts: ReadonlySet<string> = new Set(['127.0.0.1', 'localhost', '[::1]', '::1']);
