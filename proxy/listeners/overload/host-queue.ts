// The work of one host that waits in a data thread's backlog (backlog.ts), with an estimate of what that work costs.

/** A request or a handshake that has not begun. Either begin() or refuse() is called, unless it is gone. */
export interface Work {
  /** When it arrived, by `performance.now()`. */
  readonly since: number;
  /** The client has left. */
  readonly isGone: boolean;
  /** For a TLS handshake: the host pattern that its server name matches, or `` if that is unknown. */
  readonly handshakeFor?: string;
  begin(queue: HostQueue): void;
  refuse(queue: HostQueue): void;
  /** Called if one of those has thrown. */
  abort(): void;
}

/** The queue of requests for hosts that have no route. */
export const unroutedQueue = '';
/** The `host` of the queues of TLS handshakes. No host pattern has this name. */
export const handshakeQueue = '(TLS handshakes)';

/** The estimated CPU time of a request, a TLS handshake and a byte of a body, in milliseconds. */
export const requestMs = 0.08;
export const handshakeMs = 2.5;
const msPerByte = 2e-6;
/** Bounds for one measurement. */
const maxBeginMs = 40;
const maxBodyMs = 10;

export class HostQueue {
  readonly host: string;
  /** Counts that only grow until the next report. */
  begun = 0;
  refused = 0;
  /** The amount of work that has arrived, in which older work counts less. */
  recentWork = 0;
  /** Whether work has arrived since unused queues were last removed. */
  isUsed = false;
  /** CPU time that the host may still use in this round. */
  creditMs = 0;
  refusedAt = Number.NEGATIVE_INFINITY;
  /** The length from which new work is refused on arrival. */
  maxLength = Number.POSITIVE_INFINITY;
  private beginMs = requestMs / 4;
  private bodyMs = 0;
  private items: (Work | undefined)[] = [];
  private head = 0;

  constructor(host: string) {
    this.host = host;
  }

  get costMs(): number {
    return this.host === handshakeQueue ? handshakeMs : Math.max(requestMs, this.beginMs + this.bodyMs);
  }

  /** The CPU time that its recent work has asked for, whether the work was begun or refused. */
  get demandMs(): number {
    return this.recentWork * this.costMs;
  }

  get isFull(): boolean {
    return this.items.length - this.head >= this.maxLength;
  }

  get oldest(): Work | undefined {
    return this.items[this.head];
  }

  push(work: Work): void {
    this.items.push(work);
  }

  shift(): Work | undefined {
    const work = this.oldest;
    this.items[this.head++] = undefined;
    if (this.head * 2 >= this.items.length) {
      this.items = this.items.slice(this.head);
      this.head = 0;
    }
    return work;
  }

  pop(): Work | undefined {
    return this.items.pop();
  }

  /** One measurement has little weight, because it may include a pause of the thread. */
  noteBegin(ms: number): void {
    this.begun++;
    this.beginMs += (Math.min(ms, 4 * this.beginMs, maxBeginMs) - this.beginMs) / 8;
  }

  /** `bytes` is the size of a finished request and its response. */
  noteSize(bytes: number): void {
    this.bodyMs += (Math.min(bytes * msPerByte, maxBodyMs) - this.bodyMs) / 4;
  }
}
