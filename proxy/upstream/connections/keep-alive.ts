// Predicts when servers close idle connections, because a request in flight at that moment is lost. Some servers
// announce their limits in seconds and requests in every response: `Keep-Alive: timeout=5, max=100` (RFC 2068 19.7.1).
// For other servers, the timeout is learnt.

export interface KeepAliveTerms {
  /** Milliseconds after which an idle connection is no longer used. */
  readonly idleMs: number;
  /** The number of requests that the connection accepts. Some servers count down; others always send the total. */
  readonly requests: number;
}

/** Stop using a connection this long before the server closes it, because a request needs time to arrive. */
const marginMs = 1000;
const parameter = /(?:^|[\s,;])(timeout|max)\s*=\s*"?(\d{1,9})/gi;

/** Cached, because most responses from a server have the same value. */
let lastText = '';
let last: KeepAliveTerms = { idleMs: Infinity, requests: Infinity };

export function readKeepAlive(text: string): KeepAliveTerms {
  if (text === lastText) return last;
  let idleMs = Infinity;
  let requests = Infinity;
  for (const [, name = '', value] of text.matchAll(parameter)) {
    if (name.toLowerCase() === 'max') requests = Number(value);
    else idleMs = usableMs(Number(value) * 1000);
  }
  lastText = text;
  last = { idleMs, requests };
  return last;
}

/** The idle timeout of a server that does not announce it, inferred from when it closes connections. */
export class LearntTimeout {
  private timeoutMs = Infinity;

  /** Records that the server closed a connection after this idle time. */
  closed(idleMs: number): void {
    if (idleMs < this.timeoutMs) this.timeoutMs = idleMs;
  }

  /**
   * Whether the server may be about to close a connection that has been idle for `idleMs`. `maxIdleMs` is the idle time
   * of its oldest connection. If that has outlived the learnt timeout, the timeout is discarded: the server had another
   * reason to close, such as a restart.
   */
  isNear(idleMs: number, maxIdleMs: number): boolean {
    if (idleMs < usableMs(this.timeoutMs)) return false;
    if (maxIdleMs <= 2 * this.timeoutMs) return true;
    this.timeoutMs = Infinity;
    return false;
  }
}

/** How long a connection may stay idle if its server closes it after `timeoutMs`. */
function usableMs(timeoutMs: number): number {
  return Math.max(timeoutMs - marginMs, timeoutMs / 2);
}
