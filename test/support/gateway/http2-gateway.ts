// A listener, a route and the Proxy filter in front of one origin, on real sockets, in the test's process.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { proxy } from '#proxy/filters/proxy/filter.ts';
import { connectionLimits, type ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import { openListener } from '#proxy/listeners/listener.ts';
import { listenerContent } from '../fixtures/listener-content.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { createUpstream, type UpstreamInstance } from '#proxy/upstream/upstream-instance.ts';
import { RequestWorld, type WorldText } from './request-world.ts';
import { upstreamContentOf, type UpstreamServer } from '../fixtures/upstream-content.ts';

export interface GatewayText {
  readonly server: Partial<UpstreamServer>;
  readonly content?: Partial<UpstreamContent>;
  readonly world?: WorldText;
  readonly limits?: Partial<ConnectionLimits>;
}

export const proxyFilter = {
  name: 'proxy',
  kind: 'Proxy',
  spec: proxy.schema.spec.parse({ pools: [{}] }),
  upstreams: { 'pools[0]': 'up' },
};

export interface Gateway {
  readonly port: number;
  readonly world: RequestWorld;
  readonly upstream: UpstreamInstance;
}

const now = (): number => performance.now();

/** The gateway is closed when `open` is disposed of. */
export async function startGateway(open: AsyncDisposableStack, text: GatewayText): Promise<Gateway> {
  const content = upstreamContentOf({ servers: [text.server], ...(text.content && { content: text.content }) });
  const upstream = createUpstream('upstream/test', content, {
    now,
    timer(ms, fn) {
      const timer = setTimeout(fn, ms);
      return () => clearTimeout(timer);
    },
    random: () => 0.5,
    connectPolicy: allowAll,
  });
  open.defer(() => upstream.dispose());
  const world = new RequestWorld({
    kinds: [proxy],
    upstreams: { up: upstream },
    now,
    pipelines: { main: { filters: [proxyFilter] } },
    ...text.world,
  });
  const listener = await openListener({
    content: listenerContent(),
    handler: world.handler,
    limits: { ...connectionLimits, ...text.limits },
    reusePort: false,
    connections: new Int32Array(new SharedArrayBuffer(4)),
  });
  open.defer(() => listener.close());
  return { port: listener.port, world, upstream };
}
