// What a JSON client sees of a gRPC call, as the Connect protocol defines it for unary calls: statuses, error bodies and
// metadata. https://connectrpc.com/docs/protocol

import { bytesFields, lastField } from '#proxy/common/primitives/protobuf.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { unescapeBytes } from '#proxy/toolkit/variables/bytes.ts';
import { typeNameOf } from './wire.ts';

/** By gRPC status. */
const codes = [
  'ok canceled unknown invalid_argument deadline_exceeded not_found already_exists permission_denied resource_exhausted',
  'failed_precondition aborted out_of_range unimplemented internal unavailable data_loss unauthenticated',
].flatMap((names) => names.split(' '));

export function codeName(grpcStatus: number): string {
  return codes[grpcStatus] ?? 'unknown';
}

/** A request that the gateway does not send, because the client is at fault. */
export class Refusal extends Error {
  readonly status: 400 | 404 | 405 | 415;
  /** The message without the value that was found, which may be a secret. */
  readonly logged: string;

  constructor(status: Refusal['status'], message: string, logged = message) {
    super(message);
    this.logged = logged;
    this.status = status;
  }
}

/** Throws a Refusal. Clients must name the type, because any web page can make a browser send a POST without one. */
export function checkRequest(request: RequestHead): void {
  const { method, headers } = request;
  if (method !== 'POST') throw new Refusal(405, `a gRPC method must be called with POST, not ${method}`);
  if (!/^application\/json\s*(?:;|$)/i.test(headers.get('content-type') ?? (isStep(request) ? 'application/json' : '')))
    throw new Refusal(
      415,
      'the Content-Type must be application/json or application/grpc; put a client of Connect in JSON mode',
    );
  if ((headers.get('content-encoding') ?? 'identity') !== 'identity')
    throw new Refusal(415, 'the body must not be compressed');
}

export function isStep({ host }: RequestHead): boolean {
  return host !== undefined;
}

/** The client's timeout in milliseconds. Throws a Refusal. */
export function timeoutOf(headers: HeaderList): number | undefined {
  const text = headers.get('connect-timeout-ms');
  if (text === undefined) return undefined;
  if (!/^\d{1,10}$/.test(text)) throw new Refusal(400, 'Connect-Timeout-Ms must be a number of up to 10 digits');
  return Number(text);
}

export function errorBody(grpcStatus: number, message: string, details?: readonly object[]): Buffer {
  return Buffer.from(JSON.stringify({ code: codeName(grpcStatus), message, details }));
}

/** `fields` are the trailers of a call that has failed. `toJson` returns undefined for a detail that it cannot read. */
export function serverErrorBody(grpcStatus: number, fields: HeaderList, toJson: (detail: Detail) => unknown): Buffer {
  const message = Buffer.from(unescapeBytes(fields.get('grpc-message') ?? ''), 'latin1').toString();
  const details = detailsOf(fields).map((detail) => ({
    type: detail.type,
    value: detail.value.toBase64({ omitPadding: true }),
    debug: toJson(detail),
  }));
  return errorBody(grpcStatus, message, details.length === 0 ? undefined : details);
}

export interface Detail {
  readonly type: string;
  readonly value: Buffer;
}

/** Reads the `details` of a google.rpc.Status, which are Any messages. Invalid details must not hide the error itself. */
export function detailsOf(fields: HeaderList): Detail[] {
  try {
    const status = Buffer.from(fields.get('grpc-status-details-bin') ?? '', 'base64');
    return bytesFields(status, 3).map((any) => ({
      type: typeNameOf(String(lastField(any, 1))),
      value: lastField(any, 2),
    }));
  } catch {
    return [];
  }
}

/** The fields that belong to one of the two protocols, or describe a body that the translation replaces. */
const notMetadata =
  /^(?:grpc-|connect-|content-(?:type|length|encoding|digest|md5)$|(?:accept-encoding|trailer|expect)$)/i;

/** Copies the fields that are metadata to `target`. */
export function copyMetadata({ names, values }: HeaderList, target = new HeaderList(), prefix = ''): HeaderList {
  for (let index = 0; index < names.length; index++) {
    const name = names[index] as string;
    if (!notMetadata.test(name)) target.append(prefix + name, values[index] as string);
  }
  return target;
}
