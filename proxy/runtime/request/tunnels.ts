// The long-lived connections of a data thread that a route has admitted: tunnels, the connections of TCP, TLS and UDP
// routes, and all calls and connections that enter a sidecar. They survive changes of the configuration, unless their
// route no longer admits them.

import { SlotSet, type Slotted } from '#proxy/common/primitives/slot-set.ts';
import { Reauthorizer, type ReauthorizerDeps, type Revocation } from '#proxy/common/process/reauthorizer.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';

export interface OpenTunnel extends Slotted {
  /** Why the current routes would refuse the tunnel, or null. */
  judge(): Revocation | null;
  end(revocation: Revocation): void;
  /** Called before the response to the request that has opened the tunnel is sent. */
  onResponse?(status: number, body: Body | null): void;
}

/** Routes may change many times a second, so their changes are collected for this many milliseconds. */
const batchMs = 1000;

export class Tunnels {
  private readonly open = new SlotSet<OpenTunnel>();
  private readonly reauthorizer: Reauthorizer<OpenTunnel>;
  private readonly batchMs: number;

  constructor(deps: Pick<ReauthorizerDeps<OpenTunnel>, 'log' | 'clock'> & { readonly drainMs: number }) {
    this.batchMs = Math.min(batchMs, deps.drainMs);
    this.reauthorizer = new Reauthorizer({
      ...deps,
      open: this.open,
      judge: (tunnel) => tunnel.judge(),
      end: (tunnel, revocation) => tunnel.end(revocation),
    });
  }

  add(tunnel: OpenTunnel): void {
    this.open.add(tunnel);
  }

  remove(tunnel: OpenTunnel): void {
    this.open.delete(tunnel);
  }

  /** Must be called after routes change. */
  routesChanged(delayMs = this.batchMs): void {
    this.reauthorizer.rightsChanged(delayMs);
  }
}
