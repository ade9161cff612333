// Handlers for authenticated streams on the push port: proxy sessions and reports from other replicas (operator/fleet/replicas).
// The server only carries bytes; a handler decodes them.

import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import { toOperator } from '#proxy/common/contract/messages.ts';
import type { Outlet } from './sessions/session.ts';
import type { Sessions } from './sessions/sessions.ts';
import type { IdentityVerifier, VerifiedIdentity } from './verifier.ts';

/** The operator's side of one stream. */
export interface StreamSession {
  readonly over: boolean;
  /** Throws a FramingError if the bytes cannot be decoded. */
  take(chunk: Buffer): void;
  /** Called when the outlet accepts messages again. */
  writable(): void;
  /** Called when the connection has closed. */
  closed(): void;
  /** Sends `goodbye` and closes the stream. */
  end(reason: string): void;
}

export interface StreamHandler {
  readonly verifier: IdentityVerifier;
  /** Whether each peer has a CPU budget and is paused when it runs out. */
  readonly paced: boolean;
  /** Returns null if there is no capacity. `renew` verifies a token sent later on the same stream. */
  readonly open: (
    identity: VerifiedIdentity,
    outlet: Outlet<{ readonly type: string }>,
    renew: (token: string) => Promise<VerifiedIdentity | null>,
  ) => StreamSession | null;
}

/** `unready`: a replica that may be stale refuses proxies. */
export function proxyHandler(sessions: Sessions, verifier: IdentityVerifier, unready: () => boolean): StreamHandler {
  return {
    verifier,
    paced: true,
    open: (identity, outlet, renew) => {
      const session = unready() ? null : sessions.open(identity, outlet, renew);
      if (session === null) return null;
      const decoder = new MessageDecoder(toOperator);
      return {
        get over() {
          return session.phase === 'closed';
        },
        take: (chunk) => {
          for (const message of decoder.push(chunk)) session.receive(message);
        },
        writable: () => session.writable(),
        closed: () => session.closed(),
        end: (reason) => session.end(reason),
      };
    },
  };
}
