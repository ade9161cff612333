// Endpoints to which no connection came about in time, as when their node has died: until Kubernetes notices, which takes
// 40 s and more, every request sent there would wait for ten. They are left alone for a while, as long as there is another;
// then one request finds out whether they are back. A refusal is no silence: it costs nothing to ask again.

const restMs = 5000;
/** Older endpoints have been withdrawn or are no longer used. */
const forgetMs = 60_000;

/** Shared by all upstreams of a thread, because one Pod can back many of them. */
export class SilentEndpoints {
  /** By `host:port`: the time until which the endpoint is avoided. */
  private readonly restsUntil = new Map<string, number>();

  get some(): boolean {
    return this.restsUntil.size > 0;
  }

  rests(endpoint: string, now: number): boolean {
    const until = this.restsUntil.get(endpoint);
    return until !== undefined && until > now;
  }

  timedOut(endpoint: string, now: number): void {
    for (const [other, until] of this.restsUntil) if (until < now - forgetMs) this.restsUntil.delete(other);
    this.restsUntil.set(endpoint, now + restMs);
  }

  /** Records a probing call whose result is due within `ms`. Other calls avoid the endpoint until then. */
  asked(endpoint: string, now: number, ms: number): void {
    if (this.restsUntil.has(endpoint)) this.restsUntil.set(endpoint, now + ms);
  }

  answered(endpoint: string): void {
    this.restsUntil.delete(endpoint);
  }
}
