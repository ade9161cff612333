// The console's server: the page's files, sign-in, and limits. API calls are handled by `answer`, which is the views in
// an operator and a relay in `easegress console`.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { z } from 'zod';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { type Address, joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { QueueFullError, TaskQueue } from '#proxy/common/primitives/task-queue.ts';
import {
  bearerToken,
  closeServer,
  listen,
  readRequest,
  Refusal,
  serverTimeouts,
} from '#proxy/common/process/http-server.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { acceptsGzip } from '#proxy/common/process/metrics/metrics-response.ts';
import { UnverifiedConnections } from '#proxy/common/process/unverified-connections.ts';
import type { ErrorBody, SessionInfo } from './api.ts';
import { consoleLimits } from './limits.ts';
import { whyNotLocal } from './access/local-guard.ts';
import { loadPageFiles, type PageFile } from './page-files.ts';
import type { SignIn, Viewer } from './access/viewer.ts';

export interface ApiCall {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly query: URLSearchParams;
  /** Unvalidated JSON; null for GET. */
  readonly body: unknown;
}

/** Resolves with the JSON text of the response, or rejects with a Refusal. */
export type Answer = (call: ApiCall, viewer: Viewer) => Promise<string>;

export interface ConsoleServerOptions {
  readonly address: Address;
  readonly signIn: SignIn;
  readonly answer: Answer;
  readonly log: Pick<Log, 'error'>;
}

export interface ConsoleServer extends AsyncDisposable {
  /** Such as `http://127.0.0.1:9092`. */
  readonly origin: string;
  /** Response counts by status. */
  readonly responses: ReadonlyMap<number, number>;
  /** Connections that were closed or refused at a limit. */
  readonly droppedConnections: number;
}

const maxBodyBytes = consoleLimits.bodyBytes;
const json = 'application/json; charset=utf-8';

const protectiveHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cache-control': 'no-store',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

const linkBody = z.object({ code: z.string() });

/** Resolves when the port is bound. */
export async function startConsoleServer({
  address,
  signIn,
  answer,
  log,
}: ConsoleServerOptions): Promise<ConsoleServer> {
  const responses = new Map<number, number>();
  const taskQueue = new TaskQueue(consoleLimits.runningRequests, consoleLimits.waitingRequests);
  const failing = new Set<string>();
  let files: Promise<ReadonlyMap<string, PageFile>> | null = null;
  let refusedConnections = 0;

  const pageFile = async (path: string): Promise<PageFile> => {
    files ??= loadPageFiles().catch((error: unknown) => {
      files = null;
      throw error;
    });
    const file = (await files).get(path);
    if (file === undefined) throw new Refusal(404, 'There is no such page.');
    return file;
  };

  const callApi = async (request: IncomingMessage, { pathname: path, searchParams: query }: URL): Promise<string> => {
    const foreign = signIn.method === 'link' ? whyNotLocal(request) : null;
    if (foreign !== null) throw new Refusal(403, foreign);
    const method = request.method === 'POST' ? 'POST' : 'GET';
    if (path === '/api/session' && method === 'POST') {
      return JSON.stringify({ token: signIn.redeem(linkBody.safeParse(await readJson(request)).data?.code ?? '') });
    }
    const token = bearerToken(request.headers.authorization);
    const viewer = token === undefined ? null : await signIn.viewerOf(token);
    if (viewer !== null) unverifiedSockets.vouch(request.socket);
    if (path === '/api/session') {
      return JSON.stringify({ signIn: signIn.method, user: viewer?.name ?? null } satisfies SessionInfo);
    }
    if (viewer === null) throw new Refusal(401, 'Sign in first.');
    const body = method === 'POST' ? await readJson(request) : null;
    return taskQueue.run(() => answer({ method, path, query, body }, viewer));
  };

  const serve = async (request: IncomingMessage): Promise<PageFile> => {
    const url = URL.parse(request.url ?? '', 'http://console');
    if (url === null) throw new Refusal(400, 'The URL is invalid.');
    const isApi = url.pathname.startsWith('/api/');
    if (!['GET', isApi ? 'POST' : 'HEAD'].includes(request.method ?? '')) {
      throw new Refusal(405, 'The console is read-only. Change objects in their files or with kubectl.');
    }
    return isApi ? { type: json, text: await callApi(request, url) } : pageFile(url.pathname);
  };

  const refusalOf = (error: unknown): Refusal => {
    if (error instanceof Refusal) return error;
    if (error instanceof QueueFullError) return new Refusal(429, 'The operator is busy. Try again in a moment.');
    // Open pages repeat their requests every second, so each fault is logged once.
    const fault = String(error);
    if (!failing.has(fault) && failing.size < 100) {
      failing.add(fault);
      log.error({ err: error }, 'the console cannot answer a request');
    }
    return new Refusal(500, "The console has an internal error. The operator's log has the details.");
  };

  const send = (response: ServerResponse, status: number, { type, text, gzipped }: PageFile): void => {
    responses.set(status, (responses.get(status) ?? 0) + 1);
    if (status === 429 || status === 503) response.setHeader('retry-after', '1');
    if (status === 401) response.setHeader('www-authenticate', 'Bearer');
    const packed = acceptsGzip(response.req) ? gzipped : undefined;
    if (gzipped !== undefined) response.setHeader('vary', 'accept-encoding');
    if (packed !== undefined) response.setHeader('content-encoding', 'gzip');
    response.writeHead(status, { ...protectiveHeaders, 'content-type': type }).end(packed ?? text);
  };

  const server = createServer({ ...serverTimeouts, maxHeaderSize: 64 * 1024 }, (request, response) => {
    serve(request).then(
      (file) => send(response, 200, file),
      (error: unknown) => {
        const { status, message } = refusalOf(error);
        send(response, status, { type: json, text: JSON.stringify({ error: message } satisfies ErrorBody) });
      },
    );
  });
  server.maxConnections = consoleLimits.connections;
  // Closes the connection of a client that does not read its response.
  server.timeout = 60_000;
  server.on('drop', () => refusedConnections++);
  const unverifiedSockets = new UnverifiedConnections(server, consoleLimits.unverifiedConnections);
  const port = await listen(server, address);
  return {
    origin: `http://${joinHostPort(address.host || 'localhost', port)}`,
    responses,
    get droppedConnections() {
      return refusedConnections + unverifiedSockets.turnedOut;
    },
    [Symbol.asyncDispose]: () => closeServer(server),
  };
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  const { text, bytes } = await readRequest(request, maxBodyBytes).catch(() => ({ text: '', bytes: 0 }));
  if (bytes > maxBodyBytes) throw new Refusal(413, `The body has ${bytes} bytes. At most ${maxBodyBytes} are allowed.`);
  const value = tryJson(text);
  if (value === undefined) throw new Refusal(400, 'The body must be complete JSON.');
  return value;
}
