// TCP, UDP and TLS routes, and the TLS passthrough of Ingresses. Listeners admit, count and drain their connections like
// all others.
//
//   listener ─▶ session.ts: route, address list, limit, backend ─┬─▶ tcp-route.ts
//                                                                └─▶ udp-port.ts, udp-flow.ts

import type { ProxyFeature } from '#proxy/runtime/feature.ts';
import { SilentEndpoints } from '#proxy/upstream/health/silent.ts';
import { ConnectionCounts } from './connection-counts.ts';
import { Session } from './session.ts';
import { TcpRoute } from './tcp-route.ts';
import { UdpPort } from './udp-port.ts';

const dropsKey = 'udp/dropped';

export const l4: ProxyFeature = {
  start({ metrics, serving }) {
    const drops = serving.runtime.memory.main.counters(dropsKey, 1).words;
    const help = 'Datagrams of UDP routes that were dropped, because a queue for sending was full.';
    metrics.counter({ name: 'easegress_udp_dropped_total', help }, () => Atomics.load(drops, 0) >>> 0);
    return Promise.resolve({});
  },
  thread(context) {
    let drops: Int32Array | undefined;
    const dropped = (): void => void Atomics.add((drops ??= context.shared(dropsKey, 1).words), 0, 1);
    const udp = { dropped, closedUdpPorts: new SilentEndpoints(null), udpFlows: { open: 0 } };
    const deps = { ...context, ...udp, counts: new ConnectionCounts(context) };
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
