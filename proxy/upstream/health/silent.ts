// Tracks endpoints whose connection attempts timed out, for example because their node has died. Kubernetes takes 40 s
// or more to notice, and until then every request sent there would wait for ten seconds. Such endpoints are avoided for
// a while if there is an alternative; then one request probes whether they are back. A refused connection does not
// count, because trying again costs nothing.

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
