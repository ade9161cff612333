// Encodes a response head as a field block, without connection-level fields. An invalid status, name or value makes the
// whole head invalid, and nothing is sent.

import { clock } from '#proxy/protocols/http/clock.ts';
import { withoutListed } from '#proxy/protocols/http/response-head.ts';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { grpcAnswer, isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FieldBlock } from './field-block.ts';
import { outgoing, outgoingName, type OutgoingName } from './outgoing-fields.ts';

/** Encodes and frames field blocks, for HTTP/2 or HTTP/3. */
export interface BlockSender {
  readonly encoder: { status(status: number): void; field(name: OutgoingName, value: string): boolean };
  beginBlock(headers: HeaderList, extra: number): void;
  /** Returns the size of the frames. */
  endBlock(stream: number, end: boolean): number;
  abandonBlock(): void;
}

/** How to handle Content-Length. */
export const lengthMode = { none: 0, keep: 1, set: 2 } as const;

export interface Framing {
  readonly mode: number;
  /** Length of the body, -1 if unknown. */
  readonly length: number;
  /** The response has no body. */
  readonly end: boolean;
}

const dateName = outgoingName('date');
const lengthName = outgoingName('content-length');
/** Maximum size of the added Date and Content-Length. */
const added = 80;

/** Returns the number of sent bytes, 0 if the head is invalid. */
export function sendHead(sender: BlockSender, stream: number, head: ResponseHead, framing: Framing): number {
  const { status } = head;
  if (!Number.isInteger(status) || status < 100 || status > 999) return 0;
  const headers = withoutListed(head.headers);
  const { names, values } = headers;
  const { mode, length } = framing;
  sender.beginBlock(headers, added);
  const { encoder } = sender;
  encoder.status(status);
  let dated = status < 200;
  let declared = false;
  for (let i = 0; i < names.length; i++) {
    const name = outgoingName(names[i] as string);
    switch (name.use) {
      case outgoing.dropped:
      case outgoing.te:
        continue;
      case outgoing.contentLength:
        if (mode !== lengthMode.keep || declared) continue;
        declared = true;
        break;
      case outgoing.date:
        dated = true;
        break;
      case outgoing.invalid:
        sender.abandonBlock();
        return 0;
      default:
    }
    if (!encoder.field(name, values[i] as string)) {
      sender.abandonBlock();
      return 0;
    }
  }
  if (!dated) encoder.field(dateName, httpDate());
  if (mode === lengthMode.set || (mode === lengthMode.keep && !declared && length >= 0)) {
    encoder.field(lengthName, String(length));
  }
  return sender.endBlock(stream, framing.end);
}

/** The gateway's own error response, without a body or details. */
export function sendError(sender: BlockSender, stream: number, status: number): number {
  return sendOwn(sender, stream, { status, reason: '', headers: noHeaders });
}

function sendOwn(sender: BlockSender, stream: number, head: ResponseHead): number {
  return sendHead(sender, stream, head, emptyBody);
}

/** The response to a request that is refused before it has an exchange. */
export function sendRefusal(sender: BlockSender, stream: number, cause: ProxyError, block: FieldBlock): void {
  const { code, status } = cause;
  if (block.method === 'POST' && isGrpc(block.headers)) sendOwn(sender, stream, grpcAnswer(code, status, null));
  else sendError(sender, stream, status);
}

/** Invalid trailers are skipped, because the body has already been sent. */
export function sendTrailers(sender: BlockSender, stream: number, trailers: HeaderList): number {
  sender.beginBlock(trailers, 0);
  const { names, values } = trailers;
  for (let i = 0; i < names.length; i++) {
    const name = outgoingName(names[i] as string);
    if (name.use <= outgoing.secret) sender.encoder.field(name, values[i] as string);
  }
  return sender.endBlock(stream, true);
}

const noHeaders = new HeaderList();
const emptyBody: Framing = { mode: lengthMode.set, length: 0, end: true };

let dateLine = '';
let date = '';

/** The value in the Date line, which the clock renders once per second. */
function httpDate(): string {
  if (dateLine !== clock.date) {
    dateLine = clock.date;
    date = dateLine.slice('Date: '.length, -2);
  }
  return date;
}
