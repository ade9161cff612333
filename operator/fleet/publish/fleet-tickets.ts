// Derives each fleet's session ticket secret from the operator's. It is not a unit, because compile is deterministic
// and debug pages show units. It travels only over the push stream.

import type { ToProxy } from '#proxy/common/contract/messages.ts';
import { secretOfFleet, type TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';

export class FleetTickets {
  secret: TicketSecret | null = null;

  /** Null while there is no secret. */
  messageFor(audiences: readonly string[]): Extract<ToProxy, { type: 'tickets' }> | null {
    if (this.secret === null) return null;
    const { epoch, bytes } = secretOfFleet(this.secret, audiences.toSorted().join('\n'));
    return { type: 'tickets', epoch, secret: Buffer.from(bytes).toString('base64') };
  }
}
