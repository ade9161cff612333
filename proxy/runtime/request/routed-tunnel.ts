// An open tunnel and its original request, which is used to check whether the tunnel would still be routed. Owned by the
// RequestRun, and called by Tunnels.

import type { Revocation } from '#proxy/common/process/reauthorizer.ts';
import type { Exchange, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import type { HostTable } from '#proxy/router/hosts/host-table.ts';
import { RouteMatch } from '#proxy/router/route-match.ts';
import type { OpenTunnel } from './tunnels.ts';

type Hosts = Pick<HostTable<PipelineInstance>, 'choose' | 'route'>;

export class RoutedTunnel implements OpenTunnel {
  slot = -1;
  private readonly exchange: Exchange;
  private readonly hosts: Hosts;
  private readonly realIp: string;
  private readonly asked: RequestHead;

  /** Must be created before the route changes `head`, which is the request as it was routed. */
  constructor(exchange: Exchange, head: RequestHead, hosts: Hosts, realIp: string) {
    this.exchange = exchange;
    this.hosts = hosts;
    this.realIp = realIp;
    // The tunnel keeps its route if the listener's filters are removed.
    this.asked = { ...head, headers: head.headers.clone(), listenerFilters: undefined };
  }

  /** A route whose pipeline is not built still counts: only removed routes end tunnels. */
  judge(): Revocation | null {
    const owner = this.hosts.choose(this.asked.destination ?? this.asked.authority);
    if (this.hosts.route(owner, this.asked, this.realIp, new RouteMatch()) === null) return null;
    return { reason: 'no route takes the request that has opened the tunnel', ends: 'afterDrain' };
  }

  end(): void {
    this.exchange.endTunnel?.();
  }
}
