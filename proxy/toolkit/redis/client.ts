// One connection to Redis or Valkey, through the connect policy. It never reconnects and never repeats a command,
// because a command whose reply was lost may have run. Its owner makes a new client instead.

import { connect as connectPlainly, isIP, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { AbstractConnector, Redis } from 'ioredis';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { explained } from '#proxy/common/primitives/net/outbound-errors.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import type { Outbound } from '#proxy/common/process/outbound.ts';
import { trustSystemCas } from '#proxy/common/process/egress/system-cas.ts';

export type { Redis };

export interface RedisServer {
  /** `host:port`. */
  readonly address: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly database?: number | undefined;
  readonly tls?: boolean | undefined;
  /** PEM. Without it the system's certificate authorities are trusted. */
  readonly ca?: string | undefined;
}

export type Policy = Pick<Outbound, 'lookup' | 'checkHost'>;

/** Also replaces the library's messages for a closed connection, which name options that users cannot set. */
export const CLOSED = 'the server closed the connection';

export function createClient(server: RedisServer, policy: Policy): Redis {
  class Connector extends AbstractConnector {
    constructor() {
      super(0);
    }

    connect(): Promise<Socket> {
      // A forbidden address rejects the promise.
      return new Promise((resolve) => resolve((this.stream = dial(server, policy))));
    }
  }
  return new Redis({
    Connector,
    // This only makes the library wait for the handshake.
    ...(server.tls === true && { tls: {} }),
    username: server.username,
    password: server.password,
    db: server.database ?? 0,
    protocol: 2,
    lazyConnect: true,
    retryStrategy: null,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    autoResendUnfulfilledCommands: false,
    disableClientInfo: true,
  });
}

/** An error that may be logged. The library's errors carry the command with its arguments, which may be a password. */
export function failureOf({ address }: RedisServer, cause: unknown): Error {
  const causeText = messageOf(explained(cause, undefined, 'set `ca` of the store to its CA'));
  const reason = /^(?:Stream isn't writeable|Connection is closed)/.test(causeText) ? CLOSED : causeText;
  return new Error(`the store at ${address} is unavailable: ${reason}`);
}

/**
 * The connection stays open even if DNS moves the server's name to another address. Replacing the connection would
 * disconnect all MQTT clients and publish their wills.
 */
function dial({ address, tls, ca }: RedisServer, policy: Policy): Socket {
  const [, name = address, port = '6379'] = /^(\[.*\]|[^:]*):(\d+)$/.exec(address) ?? [];
  const host = unbracketed(name);
  policy.checkHost(host);
  const options = { host, port: Number(port), lookup: policy.lookup };
  if (tls === true && !ca) trustSystemCas();
  return tls !== true
    ? connectPlainly(options)
    : connectSecurely({ ...options, ...(isIP(host) === 0 && { servername: host }), ...(ca ? { ca } : {}) });
}
