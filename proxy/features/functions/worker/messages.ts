// Messages between the runner's main thread and a function's worker. Calls have positive ids, assigned by the main
// thread. `fetch` requests have negative ids, assigned by the worker. An id therefore has at most one body in each
// direction.
//
// A body is pulled: its receiver requests one chunk at a time. Chunks are always copies, because posting a view would
// hand over its whole buffer, including the bytes of other requests.

import type { ConnectionOptions, PeerCertificate } from 'node:tls';
import type { FunctionContent, RunnerFailure } from '#proxy/common/contract/units/function-unit.ts';
import type { LogLevel } from '#proxy/common/process/log.ts';

export interface WorkerData extends Pick<
  FunctionContent,
  'namespace' | 'name' | 'revision' | 'invoke' | 'triggers' | 'env'
> {
  /** JavaScript, with the lines and columns of the source. */
  readonly code: string;
  /** Built-in modules that are allowed in addition to the defaults. */
  readonly granted: readonly string[];
  readonly cells: Int32Array;
}

/** Indexes of `cells`, which both threads can read while the worker is busy. */
export const cell = {
  /** The id of the last call that the worker has started, or that the main thread has taken back. */
  claimed: 0,
  /** The last ping that the worker has seen. */
  pong: 1,
} as const;

/** The whole body, none, or `true` if it has to be pulled. */
export type Payload = string | Uint8Array<ArrayBuffer> | null | true;

export type BodyMessage =
  | { readonly type: 'pull'; readonly id: number }
  | { readonly type: 'cancel'; readonly id: number }
  | { readonly type: 'chunk'; readonly id: number; readonly data: Uint8Array<ArrayBuffer> }
  /** `error`: `` = the body is complete. */
  | { readonly type: 'end'; readonly id: number; readonly error: string };

export interface CallMessage {
  readonly type: 'call';
  readonly id: number;
  readonly method: string;
  readonly url: string;
  /** Alternating names and values, separated by line feeds, because one string is posted faster than many. */
  readonly headers: string;
  readonly body: Exclude<Payload, string>;
  /** Length of a body that has to be pulled, in bytes; -1 = unknown. */
  readonly length: number;
  /** Milliseconds since 1970. */
  readonly deadline: number;
}

export interface Answer {
  readonly status: number;
  readonly statusText: string;
  /** Alternating names and values. */
  readonly headers: readonly string[];
  readonly body: Payload;
  /** As for a call. */
  readonly length: number;
}

export interface FetchMessage {
  readonly type: 'fetch';
  readonly id: number;
  readonly method: string;
  readonly url: string;
  readonly headers: readonly string[];
  readonly body: Exclude<Payload, string>;
  /** As for a call. */
  readonly length: number;
}

/** A message and its position in the function's source; 0 = unknown. */
export interface LocatedMessage {
  readonly text: string;
  readonly line: number;
  readonly column: number;
  /** Lines and columns of the outer frames. */
  readonly callers?: readonly (readonly [number, number])[];
}

export interface LogMessage extends LocatedMessage {
  readonly type: 'log';
  readonly level: LogLevel;
  readonly event: 'output' | 'error';
  readonly requestId: string;
  /** Lines that were dropped before this one. */
  readonly dropped: number;
}

/** The options of `tls.connect` that a function may set. Others would name files, engines or code. */
export const tlsOptionNames = [
  'ALPNProtocols',
  'ca',
  'cert',
  'ciphers',
  'crl',
  'key',
  'maxVersion',
  'minVersion',
  'passphrase',
  'pfx',
  'rejectUnauthorized',
  'servername',
] as const;

export type TlsOptions = Pick<ConnectionOptions, (typeof tlsOptionNames)[number] | 'host'> & {
  /** The function has its own `checkServerIdentity`, which the worker calls before it sends anything. */
  readonly checksName: boolean;
};

/** Bytes that one write may have, and that the main thread reads ahead of the worker. */
export const socketWindow = 128 * 1024;

/** Sockets have ids of their own, assigned by the worker. `write` is answered with `written`, one at a time. */
export type SocketCommand =
  | { readonly op: 'connect'; readonly host: string; readonly port: number; readonly family: number }
  | { readonly op: 'secure'; readonly options: TlsOptions }
  | { readonly op: 'write'; readonly data: Uint8Array<ArrayBuffer> }
  | { readonly op: 'read'; readonly bytes: number }
  | { readonly op: 'end' | 'destroy' };

export interface Handshake {
  readonly authorized: boolean;
  readonly authorizationError: unknown;
  readonly alpnProtocol: string | false | null;
  readonly protocol: string | null;
  readonly certificate: PeerCertificate;
}

export type SocketEvent =
  | { readonly op: 'connected'; readonly addresses: Readonly<Record<string, string | number | undefined>> }
  | { readonly op: 'secured'; readonly handshake: Handshake }
  | { readonly op: 'data'; readonly data: Uint8Array<ArrayBuffer> }
  | { readonly op: 'written' | 'end' }
  | { readonly op: 'failed'; readonly message: string; readonly code: string };

export type SocketMessage<T> = { readonly type: 'socket'; readonly id: number } & T;

export type ToWorker =
  | BodyMessage
  | SocketMessage<SocketEvent>
  | CallMessage
  | { readonly type: 'abort'; readonly id: number; readonly timedOut: boolean }
  | { readonly type: 'ping'; readonly number: number }
  | { readonly type: 'fetched'; readonly id: number; readonly answer: Answer }
  | { readonly type: 'fetchFailed'; readonly id: number; readonly message: string; readonly code: string };

export type FromWorker =
  | BodyMessage
  | FetchMessage
  | SocketMessage<SocketCommand>
  | LogMessage
  | { readonly type: 'loading' }
  | { readonly type: 'loaded' }
  | { readonly type: 'loadFailed'; readonly fault: LocatedMessage }
  /** `done`: the call has no work left. Otherwise a `done` message follows. */
  | { readonly type: 'answer'; readonly id: number; readonly answer: Answer; readonly done: boolean }
  | { readonly type: 'failed'; readonly id: number; readonly failure: RunnerFailure; readonly detail: string }
  | { readonly type: 'done'; readonly id: number }
  | { readonly type: 'abortFetch'; readonly id: number };

export type Post = (message: FromWorker, transfer?: ArrayBuffer[]) => void;
