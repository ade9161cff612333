// The gateway under test: operator and proxy in one process, with one lane for each concurrent case. All lanes have the
// same routes.

import { readFileSync } from 'node:fs';
import { manifest, mock, object, pipeline, proxying, route } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import type { ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import { Lane } from './lane.ts';
import { relayAddress } from './row.ts';

const authority = testAuthority('conformance');

export interface Gateway extends AsyncDisposable {
  readonly lanes: readonly Lane[];
  /** Waits for at least one access log line that contains `text`, and returns all such lines. */
  log(text: string): Promise<readonly string[]>;
}

/** The short timeouts of `hasty`, which let rows about timeouts finish in seconds. */
const hastyLimits: Partial<ConnectionLimits> = { headerTimeout: 400, bodyTimeout: 400 };
const hastyKeepAlive = '400ms';

export async function startGateway(lanes: number, hasty: boolean): Promise<Gateway> {
  await using parts = new AsyncDisposableStack();
  const made: Lane[] = [];
  const manifests: Record<string, string> = {};
  for (let i = 0; i < lanes; i++) {
    const lane = parts.use(await Lane.start(await reservePort(), await reservePort()));
    made.push(lane);
    manifests[`lane-${i}.yaml`] = laneManifest(i, lane, hasty);
  }
  const world = parts.use(
    await startWorld({
      manifests,
      via: 'in-process',
      threads: 0,
      flags: { 'proxy-protocol-from': relayAddress },
      ...(hasty ? { limits: hastyLimits } : {}),
    }),
  );
  const kept = parts.move();
  return { lanes: made, log: (text) => logLines(world, text), [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

function laneManifest(index: number, lane: Lane, hasty: boolean): string {
  const to = (name: string): string => `${name}-${index}`;
  const up = to('up');
  const { originPort } = lane;
  const paths = [
    route('/admin', to('denied')),
    route('/limited', to('limited')),
    route('/cached/', to('cached')),
    route('/named', to('named')),
    route('/kept', to('kept')),
    route('/nowhere', to('nowhere')),
    route('/late', to('late')),
    route('/argument', up, { setHeaders: { 'X-Argument': '$arg_q', 'X-Path': '$uri' } }),
    { pathRegexp: '^/rewrite/(.*)$', backend: up, rewriteTarget: '/new/$1' },
    route('/moved/', to('moved')),
    route('/', up),
  ];
  const rules = [{ host: 'b.test', paths: [route('/', up, { setHeaders: { 'X-Route': 'b' } })] }, { paths }];
  const settings = hasty ? { keepAliveTimeout: hastyKeepAlive } : {};
  const secure = (host: string): ReturnType<typeof object> =>
    object('HTTPServer', to(`secure-${host[0]}`), {
      port: lane.tlsPort,
      ...inline(authority.server(host)),
      rules: [{ host, paths: [route('/', up)] }],
    });
  return manifest(
    secure('a.test'),
    secure('b.test'),
    object('HTTPServer', to('lane'), {
      port: lane.port,

      rules,
      ...settings,
    }),
    proxying(up, originPort),
    mock(to('denied'), 'denied'),
    pipeline(to('limited'), [
      {
        name: 'limiter',
        kind: 'RateLimiter',
        policies: [{ name: 'one', timeoutDuration: '0ms', limitRefreshPeriod: '90s', limitForPeriod: 1 }],
        defaultPolicyRef: 'one',
        urls: [{ url: { prefix: '/' } }],
      },
      { name: 'mock', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'within' }] },
    ]),
    pipeline(to('moved'), [
      { name: 'moved', kind: 'Redirector', match: '^/moved/(.*)', matchPart: 'path', replacement: '/new/$1' },
    ]),
    proxying(to('cached'), originPort, { memoryCache: {} }),
    proxying(to('named'), originPort, { setUpstreamHost: true }),
    proxying(to('kept'), originPort, {
      servers: [{ url: `http://127.0.0.1:${originPort}`, keepHost: true }],
      setUpstreamHost: true,
    }),
    // Nothing listens on port 1.
    proxying(to('nowhere'), 1),
    proxying(to('late'), originPort, { timeout: '300ms' }),
  );
}

async function logLines(world: World, text: string): Promise<readonly string[]> {
  for (const end = performance.now() + 5000; performance.now() < end;) {
    const lines = readFileSync(world.accessLog(), 'latin1').split('\n').slice(0, -1);
    const found = lines.filter((line) => line.includes(text));
    if (found.length > 0) return found;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return [];
}
