// The type of a checklist row: what the client sends, what the origin does, and what both sides must see. Rows are
// data; play.ts runs them and verdict.ts evaluates the results.

import type { Draw } from './draw.ts';
import type { ClientSide, OriginSide } from './play.ts';
import type { Message } from './messages.ts';

/** A balancer's address, whose connections begin with a PROXY header. */
export const relayAddress = '127.0.0.99';

export interface Row {
  readonly row: number;
  readonly id: string;
  /** Section that asks for it. */
  readonly source: string;
  /** All of them must hold. */
  readonly cases: (draw: Draw) => readonly Case[];
  /** What a reader of the verdict should know. */
  readonly note?: string;
  /** Why the row is unmet on purpose. Such a row fails the run if it passes. */
  readonly decision?: string;
}

/** A row that needs a part which is not built: it counts as not met. */
export interface LaterRow {
  readonly row: number;
  readonly id: string;
  readonly source: string;
  readonly later: string;
}

export interface Case {
  /** Which variant of the row; `` when there is one only. */
  readonly name?: string;
  /** Bytes of the client, one character per byte, or what it does. */
  readonly client: string | ((client: ClientSide) => Promise<void>);
  /** What happens when a whole request has arrived. Default: 200 with `ok`. */
  readonly origin?: (origin: OriginSide, request: Message) => void;
  /** In place of `origin`: what happens when the head of the first request of a connection is there. */
  readonly early?: (origin: OriginSide) => void;
  /** Final answers that are waited for when the client has done its part. Default: 1. */
  readonly answers?: number;
  /** The gateway must end the connection, and it is waited for. */
  readonly ends?: boolean;
  /** Indexes of answers that answer HEAD. */
  readonly heads?: readonly number[];
  /** Which gateway: `hasty` has short time-outs. */
  readonly world?: 'usual' | 'hasty';
  /** Where the client connects to, and so what its address is. Default: 127.0.0.1. */
  readonly address?: '127.0.0.1' | '::1';
  /** The client's source address, if it differs from the destination. The gateway accepts a PROXY header from it. */
  readonly from?: typeof relayAddress;
  /** Over TLS, with this name in the handshake and what ALPN offers. */
  readonly tls?: { readonly servername: string; readonly protocol: 'http/1.1' | 'h2' };
  /** Sent in one piece, because the case is about timing or size. */
  readonly whole?: boolean;
  /** The origin does not receive whole messages: the case is a tunnel, or is cut off on purpose. */
  readonly unjudged?: boolean;
  readonly expect: readonly Expectation[];
}

/** `` when it holds, else what was seen instead. */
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
    /** Code of the socket's error. */
    readonly error: string;
  };
  readonly origin: {
    readonly requests: readonly Message[];
    readonly connections: readonly OriginConnection[];
    readonly problem: string;
  };
  /** Milliseconds from the first byte of the client until what was waited for. */
  readonly tookMs: number;
  /** Lines of the access log about `path`. */
  readonly log: (path: string) => Promise<readonly string[]>;
}

export interface OriginConnection {
  readonly text: string;
  readonly ended: boolean;
  readonly closed: boolean;
}
