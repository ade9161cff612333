// Calls waiting for a response head from a live endpoint. When the endpoint is withdrawn, its Pod may shut down
// gracefully and still respond, or be lost with its node; the proxy cannot tell which. Pending connects are therefore
// cancelled immediately. A response is awaited while there is progress, and then for a bounded time. Responses that
// have started are not tracked, so streams continue. The connections of TCP and TLS routes are tracked until they end.

import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import { memoized } from '#proxy/common/primitives/collections.ts';
import { endpointsOf } from '../balancing/target-lists.ts';
import type { Deadline, DeadlineQueue } from '../resilience/deadlines.ts';
import { endpointOf } from '../connections/pool.ts';

/** The number of progress checks before the timeout expires. */
const checksUntilTimeout = 4;

export interface AwaitingCall {
  /** The call's destination, as `host:port`. */
  readonly endpoint: string;
  readonly connecting: boolean;
  /** Increases with each byte of the request and each interim response. */
  readonly progress: number;
  /** Owned by the list. */
  earlier: AwaitingCall | null;
  later: AwaitingCall | null;
  /** Set while its endpoint is withdrawn. */
  withdrawal: Withdrawal | null;
  /** Cancels a call that has not sent anything yet. */
  abandonConnect(why: string): void;
  /** Stops waiting for the withdrawn endpoint. */
  abandonAnswer(why: string): void;
  /** Sends the request to another endpoint if that is safe; otherwise it keeps waiting. */
  moveIfSafe(why: string): void;
}

/** Checks whether the machine at `host:port` still responds. The promise never rejects. */
export type IsAlive = (endpoint: string) => Promise<boolean>;

/** How long calls wait for a withdrawn endpoint. */
export interface WithdrawalPolicy {
  /** The queue for the timeouts of calls to withdrawn endpoints. Null if such calls wait without a limit. */
  readonly withdrawals: DeadlineQueue | null;
  /** If set, a call goes on waiting after the timeout for as long as its endpoint is alive. */
  readonly isAlive: IsAlive | undefined;
}

interface EndpointsChange {
  readonly before: EndpointsContent | null;
  readonly now: EndpointsContent;
  /** Where new requests go. */
  readonly targets: readonly { readonly pools: readonly { readonly endpoint: string }[] }[];
}

/** Shared by an upstream and its later versions. */
export class AwaitedCalls {
  private first: AwaitingCall | null = null;
  private last: AwaitingCall | null = null;

  add(call: AwaitingCall): void {
    call.earlier = this.last;
    if (this.last === null) this.first = call;
    else this.last.later = call;
    this.last = call;
  }

  /** Does nothing for a call that is not in the list. */
  remove(call: AwaitingCall): void {
    const { earlier, later } = call;
    if (earlier === null && this.first !== call) return;
    if (earlier === null) this.first = later;
    else earlier.later = later;
    if (later === null) this.last = earlier;
    else later.earlier = earlier;
    call.earlier = null;
    call.later = null;
    call.withdrawal?.end();
  }

  endpointsChanged({ before, now, targets }: EndpointsChange, { withdrawals: queue, isAlive }: WithdrawalPolicy): void {
    if (this.first === null) return;
    const known = before === null ? new Set() : aliveOf(before);
    const alive = aliveOf(now);
    const used = endpointsOf(targets);
    for (const call of this.all()) {
      const { endpoint } = call;
      if (alive.has(endpoint)) call.withdrawal?.end();
      if (!known.has(endpoint) || used.has(endpoint)) continue;
      if (call.connecting) call.abandonConnect('the endpoint was withdrawn');
      else if (!alive.has(endpoint) && call.withdrawal === null && queue !== null) new Withdrawal(call, queue, isAlive);
    }
  }

  /** Called when connection attempts to `endpoint` time out. */
  endpointSilent(endpoint: string): void {
    for (const call of this.all()) {
      if (call.connecting && call.endpoint === endpoint) call.abandonConnect('another connection to it timed out');
    }
  }

  /** `endpoint` was ejected because it does not respond. */
  endpointHangs(endpoint: string): void {
    for (const call of this.all()) if (call.endpoint === endpoint) call.moveIfSafe('the endpoint was ejected');
  }

  /** Returns a copy, because a notified call may leave the list and start other calls. */
  private all(): AwaitingCall[] {
    const calls: AwaitingCall[] = [];
    for (let call = this.first; call !== null; call = call.later) calls.push(call);
    return calls;
  }
}

/** The queue interval for withdrawals that time out after `ms`. */
export function withdrawalMs(ms: number): number {
  return ms / checksUntilTimeout;
}

/** Endpoints that are ready, or terminating but still serving according to their probe. */
const aliveOf = memoized((content: EndpointsContent): ReadonlySet<string> => {
  const alive = new Set<string>();
  for (const { ip, port, ready, terminating } of content.addresses) {
    if (ready || terminating) alive.add(endpointOf({ address: ip, port }));
  }
  return alive;
});

export class Withdrawal implements Deadline {
  due = 0;
  previous: Deadline | null = null;
  next: Deadline | null = null;
  private readonly call: AwaitingCall;
  private readonly queue: DeadlineQueue;
  private readonly isAlive: IsAlive | undefined;
  private progress: number;
  private idleChecks = 0;

  constructor(call: AwaitingCall, queue: DeadlineQueue, isAlive: IsAlive | undefined) {
    this.isAlive = isAlive;
    this.call = call;
    this.queue = queue;
    this.progress = call.progress;
    call.withdrawal = this;
    queue.add(this);
  }

  expire(): void {
    const { call, queue } = this;
    const { progress } = call;
    this.idleChecks = progress === this.progress ? this.idleChecks + 1 : 0;
    this.progress = progress;
    if (this.idleChecks < checksUntilTimeout) queue.add(this);
    else if (this.isAlive === undefined) this.abandon();
    else void this.isAlive(call.endpoint).then((isAlive) => this.onChecked(isAlive));
  }

  private onChecked(isAlive: boolean): void {
    if (this.call.withdrawal !== this) return;
    this.idleChecks = 0;
    if (isAlive) this.queue.add(this);
    else this.abandon();
  }

  private abandon(): void {
    this.call.abandonAnswer(
      `no response within ${this.queue.ms * checksUntilTimeout} ms after the endpoint was withdrawn`,
    );
  }

  /** Called when the endpoint is back or the call has moved on. */
  end(): void {
    this.queue.remove(this);
    this.call.withdrawal = null;
  }
}
