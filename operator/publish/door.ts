// Handlers for authenticated streams on the push port: proxy sessions and reports from other replicas (operator/peers).
// The server only carries bytes; a door decodes them.

import { MessageDecoder } from '#proxy/contract/framing.ts';
import { toOperator } from '#proxy/contract/messages.ts';
import type { Outlet } from './session.ts';
import type { Sessions } from './sessions.ts';
import type { IdentityVerifier, VerifiedIdentity } from './verifier.ts';

/** One stream, from our side. */
export interface Talk {
  readonly over: boolean;
  /** Throws a FramingError for what cannot be read. */
  take(chunk: Buffer): void;
  /** The outlet takes messages again. */
  writable(): void;
  /** The connection is gone. */
  closed(): void;
  /** Says goodbye and closes. */
  end(reason: string): void;
}

export interface StreamDoor {
  readonly verifier: IdentityVerifier;
  /** Whether each peer has a CPU budget and is paused when it runs out. */
  readonly paced: boolean;
  /** Returns null if there is no capacity. `renew` verifies a token sent later on the same stream. */
  readonly open: (
    identity: VerifiedIdentity,
    outlet: Outlet<{ readonly type: string }>,
    renew: (token: string) => Promise<VerifiedIdentity | null>,
  ) => Talk | null;
}

/** `unready`: a replica that may be behind takes no proxies. */
export function proxyDoor(sessions: Sessions, verifier: IdentityVerifier, unready: () => boolean): StreamDoor {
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
