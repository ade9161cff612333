// The type of a checklist row: what the client sends, what the origin does, and what both sides must see. Rows are
// data; play.ts runs them and verdict.ts evaluates the results.

import type { Draw } from './draw.ts';
import type { ClientSide, OriginSide } from './play.ts';
import type { Message } from './messages.ts';

/** The address of a load balancer whose connections begin with a PROXY header. */
export const relayAddress = '127.0.0.99';

export interface Row {
  readonly row: number;
  readonly id: string;
  /** The section of the specification that requires this behaviour. */
  readonly source: string;
  /** All cases must pass. */
  readonly cases: (draw: Draw) => readonly Case[];
  /** A note for readers of the results. */
  readonly note?: string;
  /** Why the row is unmet on purpose. Such a row fails the run if it passes. */
  readonly decision?: string;
}

/** A row that needs an unimplemented feature. It counts as unmet. */
export interface LaterRow {
  readonly row: number;
  readonly id: string;
  readonly source: string;
  readonly later: string;
}

export interface Case {
  /** The variant of the row. Empty if the row has only one. */
  readonly name?: string;
  /** The bytes that the client sends, one character per byte, or a function that drives the client. */
  readonly client: string | ((client: ClientSide) => Promise<void>);
  /** Called when a complete request has arrived. Default: responds 200 with `ok`. */
  readonly origin?: (origin: OriginSide, request: Message) => void;
  /** Replaces `origin`. Called as soon as the head of a connection's first request has arrived. */
  readonly early?: (origin: OriginSide) => void;
  /** How many final responses to wait for after the client has finished. Default: 1. */
  readonly answers?: number;
  /** The gateway must close the connection, and the case waits for that. */
  readonly ends?: boolean;
  /** Indexes of the responses to HEAD requests. */
  readonly heads?: readonly number[];
  /** Selects the gateway. `hasty` has short timeouts. */
  readonly world?: 'usual' | 'hasty';
  /** The address that the client connects to, which is also its source address. Default: 127.0.0.1. */
  readonly address?: '127.0.0.1' | '::1';
  /** The client's source address, if it differs from the destination. The gateway accepts a PROXY header from it. */
  readonly from?: typeof relayAddress;
  /** Connects over TLS, with this server name and ALPN protocol. */
  readonly tls?: { readonly servername: string; readonly protocol: 'http/1.1' | 'h2' };
  /** Sent in one piece, because the case is about timing or size. */
  readonly whole?: boolean;
  /** The origin does not receive whole messages: the case is a tunnel, or is cut off on purpose. */
  readonly unjudged?: boolean;
  readonly expect: readonly Expectation[];
}

/** Returns an empty string if the expectation holds, and otherwise what was observed. */
export type Expectation = (seen: Seen) => string | Promise<string>;

export interface Seen {
  readonly client: {
    /** Everything that the client received. */
    readonly text: string;
    readonly interim: readonly Message[];
    readonly answers: readonly Message[];
    /** Empty, or why its bytes are not valid responses. */
    readonly problem: string;
    readonly ended: boolean;
    /** The socket's error code. */
    readonly error: string;
  };
  readonly origin: {
    readonly requests: readonly Message[];
    readonly connections: readonly OriginConnection[];
    readonly problem: string;
  };
  /** Milliseconds from the client's first byte until the awaited event. */
  readonly tookMs: number;
  /** The access log lines for `path`. */
  readonly log: (path: string) => Promise<readonly string[]>;
}

export interface OriginConnection {
  readonly text: string;
  readonly ended: boolean;
  readonly closed: boolean;
}
