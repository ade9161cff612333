// The source of the session ticket secret in a cluster: the Secret `<release>-tickets`. The leader creates it and
// replaces it every twelve hours, so a secret leaked from a proxy's memory soon expires. Every replica watches it and
// passes it to its proxies. Without it each proxy uses its own secret, and nothing else is affected.

import {
  epochAt,
  newTicketSecret,
  secretBytes,
  type TicketSecret,
} from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { OwnObject, type OwnObjectOptions } from '#operator/kubernetes/own-object.ts';

export interface TicketSourceOptions extends Omit<OwnObjectOptions, 'kind' | 'name'> {
  readonly release: string;
  readonly leadership: Leadership;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
  readonly share: (secret: TicketSecret) => void;
}

const lookMs = 30_000;

/** Starts immediately, without waiting for the first secret. */
export function startTicketSource(options: TicketSourceOptions): Disposable {
  const { release, leadership, wallClock, share, clock, log } = options;
  const name = `${release}-tickets`;
  const object = new OwnObject({ ...options, kind: 'Secret', name });
  let writing = false;
  let shared = '';
  let cancel = (): void => undefined;
  const renew = async (): Promise<void> => {
    if (writing || object.current === undefined || !leadership.mayWrite()) return;
    const epoch = epochAt(wallClock());
    if ((read(object)?.epoch ?? -1) >= epoch) return;
    writing = true;
    try {
      const made = newTicketSecret(wallClock());
      const data = { epoch: String(made.epoch), secret: Buffer.from(made.bytes).toString('hex') };
      await object.write({ annotations: {}, data });
    } catch (error) {
      log.warn({ err: error }, `Secret ${name} cannot be written; proxies can only resume their own TLS sessions`);
    } finally {
      writing = false;
    }
  };
  const look = (): void => {
    cancel();
    void renew();
    cancel = clock.timer(lookMs, look);
  };
  const stopObject = object.onChange(() => {
    const secret = read(object);
    const text = `${object.text('epoch')} ${object.text('secret')}`;
    if (secret !== null && text !== shared) share(secret);
    shared = text;
    void renew();
  });
  const stopLeading = leadership.onChange(() => void renew());
  void object.open().then(look);
  return {
    [Symbol.dispose]() {
      cancel();
      stopObject();
      stopLeading();
      object[Symbol.dispose]();
    },
  };
}

/** Returns null for an invalid secret, which the leader then replaces. */
function read(object: OwnObject): TicketSecret | null {
  const [epoch, secret] = [object.text('epoch'), object.text('secret')];
  if (!/^\d{1,9}$/.test(epoch) || !/^[0-9a-f]+$/.test(secret) || secret.length !== 2 * secretBytes) return null;
  return { epoch: Number(epoch), bytes: Buffer.from(secret, 'hex') };
}
