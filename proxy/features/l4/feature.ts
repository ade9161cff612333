// TCP, UDP and TLS routes, and the TLS passthrough of Ingresses. Listeners admit, count and drain their connections like
// all others.
//
//   listener ─▶ session.ts: route, address list, limit, backend ─┬─▶ tcp-route.ts
//                                                                └─▶ udp-port.ts, udp-flow.ts

import type { ProxyFeature } from '#proxy/runtime/feature.ts';
import { ConnectionCounts } from './connection-counts.ts';
import { Session } from './session.ts';
import { TcpRoute } from './tcp-route.ts';
import { UdpPort } from './udp-port.ts';

export const l4: ProxyFeature = {
  thread(context) {
    const deps = { ...context, counts: new ConnectionCounts(context) };
    return {
      stream(listener, { streams }, host) {
        const owner = context.hosts(listener).chooseStream(host);
        // On a port without HTTP, a connection without a route is logged and closed.
        if (owner === null && streams === undefined) return undefined;
        return new TcpRoute(new Session(deps, { listener, host, owner, scheme: streams ?? 'tls' }), context.backends);
      },
      transport: (content, owner, name) => (content.streams === 'udp' ? new UdpPort(deps, owner, name) : undefined),
    };
  },
};
