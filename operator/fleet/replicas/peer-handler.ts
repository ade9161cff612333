// Receives the other replicas' reports, on the port that proxies connect to. Every replica listens, so that a new
// leader need not open anything first.

import type { StreamHandler } from '#operator/fleet/publish/stream-handler.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { IdentityVerifier } from '#operator/fleet/publish/verifier.ts';
import { MessageDecoder } from '#proxy/common/contract/framing.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { FleetSharing } from './fleet-sharing.ts';
import { peerProtocol, toLeader, type FleetMessage, type ToLeader, type ToReplica } from './messages.ts';
import { ReportError, type RemoteSessions } from './remote-sessions.ts';

export interface PeerHandlerDeps {
  readonly remote: RemoteSessions;
  readonly verifier: IdentityVerifier;
  readonly clock: Clock;
  readonly log: Log;
  readonly fleet: Pick<FleetSharing, 'reported' | 'left' | 'refreshes'>;
  /** Replicas that receive the leader's results. This module adds and removes them. */
  readonly listeners: Set<(message: FleetMessage) => void>;
}

export function peerHandler({ remote, verifier, clock, log, fleet, listeners }: PeerHandlerDeps): StreamHandler {
  return {
    verifier,
    paced: false,
    open: ({ name, validForMs }, outlet) => {
      const report = remote.open();
      if (report === null) return null;
      const decoder = new MessageDecoder(toLeader);
      let over = false;
      let full = false;
      const from = { name: '', connection: outlet };
      const send = (message: ToReplica): void => {
        // Lossy: the next results will be newer.
        if (!full && !over) full = !outlet.send(message);
      };
      const take = (message: ToLeader): void => {
        if (message.type === 'fleet') return fleet.reported(from, message);
        if (message.type === 'refreshCall') {
          const reply = fleet.refreshes.take(message.call);
          if (reply !== null) send({ type: 'refreshReply', session: message.session, reply });
          return;
        }
        if (message.type === 'hello') {
          from.name = message.identity.slice(0, 512);
          send({ type: 'welcome', protocol: peerProtocol });
          listeners.add(send);
        }
        report.take(message);
      };
      const closed = (): void => {
        over = true;
        cancel();
        listeners.delete(send);
        fleet.left(from);
        report.closed();
      };
      const end = (reason: string): void => {
        if (over) return;
        closed();
        log.warn({ replica: name, reason }, 'a replica stopped reporting');
        outlet.close();
      };
      // The peer reconnects immediately with its current token.
      const cancel = validForMs === null ? () => undefined : clock.timer(validForMs, () => end('its token expired'));
      return {
        get over() {
          return over;
        },
        take: (chunk) => {
          try {
            for (const message of decoder.push(chunk)) take(message);
          } catch (error) {
            if (!(error instanceof ReportError)) throw error;
            end(error.message);
          }
        },
        writable: () => void (full = false),
        closed,
        end,
      };
    },
  };
}
