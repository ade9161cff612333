// The stable handle of an upstream that pipelines hold. A change of the upstream swaps `current` in place, so that
// pipelines which refer to it need not be built again; calls under way stay with the instance that took them.

import { ProxyError } from '#proxy/exchange/error.ts';
import type { PoolRate } from './pool-rate.ts';
import { isOwnCookie } from './sticky.ts';
import type { Upstream, UpstreamCall, UpstreamCallbacks, UpstreamRequest } from './upstream.ts';
import type { UpstreamInstance } from './upstream-instance.ts';

export class UpstreamSlot implements Upstream {
  readonly name: string;
  current: UpstreamInstance | null = null;
  /** It is kept here so that requests which have waited go to the instance that is current by then. */
  rate: PoolRate | null = null;
  private watchers: Set<() => void> | null = null;

  constructor(name: string) {
    this.name = name;
  }

  get title(): string {
    return this.current?.title ?? this.name;
  }

  get readyServers(): readonly string[] {
    return this.current?.readyServers ?? noServers;
  }

  watch(fn: () => void): () => void {
    (this.watchers ??= new Set()).add(fn);
    return () => void this.watchers?.delete(fn);
  }

  /** Its servers may have changed. */
  changed(): void {
    if (this.watchers !== null) for (const fn of this.watchers) fn();
  }

  ownsCookie(pair: string): boolean {
    return isOwnCookie(this.current?.content.sticky, pair);
  }

  send(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall {
    return this.rate === null ? this.forward(request, callbacks) : this.rate.send(request, callbacks, this);
  }

  forward(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall {
    if (this.current !== null) return this.current.send(request, callbacks);
    callbacks.error(new ProxyError('NoEndpoint', `${this.name} does not exist`));
    return noCall;
  }
}

const noServers: readonly string[] = [];
const noCall: UpstreamCall = { endpoint: '', cancel() {} };
