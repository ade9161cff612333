// Reads the response of a server of Envoy's external authorization protocol. The numbers are those of the fields in
// https://www.envoyproxy.io/docs/envoy/latest/api-v3/service/auth/v3/external_auth.proto
// Dynamic metadata is ignored, because only Envoy's own filters can read it.

import { bytesFields, grpcPrefixBytes, lastField, numberField } from '#proxy/common/primitives/protobuf.ts';
import type { ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { controlCharacter, headerToken } from '#proxy/toolkit/fields/header-schema.ts';
import { unescapeBytes } from '#proxy/toolkit/variables/bytes.ts';
import { framingHeaders } from './auth-request.ts';

export interface HeaderEdit {
  readonly name: string;
  readonly value: string;
  readonly action: (typeof actions)[number];
}

export interface Admission {
  readonly kind: 'admitted';
  readonly requestHeaders: readonly HeaderEdit[];
  readonly removedHeaders: readonly string[];
  readonly responseHeaders: readonly HeaderEdit[];
  /** Names and values of query parameters are not escaped, and have one character per byte. */
  readonly parameters: readonly (readonly [name: string, value: string])[];
  readonly removedParameters: readonly string[];
}

export type CheckVerdict = Admission | { readonly kind: 'denied'; readonly head: ResponseHead; readonly body: Buffer };

/** The index of each action is its number in Envoy's enum `HeaderAppendAction`. */
const actions = ['append', 'addIfAbsent', 'set', 'setIfPresent'] as const;

/** The number of edits in one list is limited, because each edit scans all headers that the message already has. */
export const maxCheckEdits = 1000;

/** Returns the server's verdict. Throws an error with the reason if the response has no valid verdict. */
export function readCheckResponse(head: ResponseHead, data: Buffer, trailers: HeaderList | null): CheckVerdict {
  const message = messageOf(head, data, trailers);
  const code = numberField(Buffer.concat(bytesFields(message, 1)), 1);
  if (bytesFields(message, 5).length > 0) throw new Error(`it reports an error with the code ${code}`);
  // Envoy only looks at the code. This filter also denies a request if the code is OK but `denied_response` is present.
  const isDenied = code !== 0 || bytesFields(message, 2).length > 0;
  return isDenied ? denial(lastField(message, 2)) : admission(lastField(message, 3));
}

function messageOf({ status, headers }: ResponseHead, data: Buffer, trailers: HeaderList | null): Buffer {
  if (status !== 200 || !isGrpc(headers)) throw new Error(`the response has the status ${status} and is not gRPC`);
  const outcome = trailers ?? headers;
  const code = outcome.get('grpc-status') ?? 'none';
  if (code !== '0') {
    const reason = JSON.stringify(unescapeBytes(outcome.get('grpc-message') ?? '').slice(0, 200));
    throw new Error(`the call ends with the gRPC status ${code.slice(0, 8)} and the message ${reason}`);
  }
  if (data.length < grpcPrefixBytes || data[0] !== 0 || data.readUInt32BE(1) !== data.length - grpcPrefixBytes)
    throw new Error('the response is not one uncompressed gRPC message');
  return data.subarray(grpcPrefixBytes);
}

function denial(response: Buffer): CheckVerdict {
  const code = numberField(lastField(response, 1), 1);
  const edits = headerEdits(response, 2, 'response');
  const headers = HeaderList.of(...edits.map(({ name, value }) => [name, value] as const));
  const body = lastField(response, 3);
  // Envoy sets the same default. Without a type, a browser could take a body that quotes the request for HTML.
  if (body.length > 0 && !headers.has('content-type')) headers.append('Content-Type', 'text/plain');
  return { kind: 'denied', head: { status: code >= 200 && code <= 599 ? code : 403, reason: '', headers }, body };
}

function admission(response: Buffer): Admission {
  const names = (number: number): string[] => repeated(response, number).map((name) => name.toString('latin1'));
  return {
    kind: 'admitted',
    requestHeaders: headerEdits(response, 2, 'request'),
    removedHeaders: names(5).filter(isEditable),
    responseHeaders: headerEdits(response, 6, 'response'),
    parameters: repeated(response, 7).map((pair) => [bytesOf(pair, 1), bytesOf(pair, 2)]),
    removedParameters: names(8),
  };
}

/** Reads a list of `HeaderValueOption`. */
function headerEdits(message: Buffer, number: number, side: 'request' | 'response'): HeaderEdit[] {
  return repeated(message, number).flatMap((option): HeaderEdit[] => {
    const header = lastField(option, 1);
    const name = bytesOf(header, 1);
    const value = bytesOf(header, 2) || bytesOf(header, 3);
    if (!isEditable(name)) return [];
    if (!headerToken.test(name) || controlCharacter.test(value))
      throw new Error(`the header ${JSON.stringify(name.slice(0, 80))} has an invalid name or value`);
    // The deprecated flag `append` takes precedence over `append_action`.
    const [append] = bytesFields(option, 2);
    if (append !== undefined) return [{ name, value, action: numberField(append, 1) === 0 ? 'set' : 'append' }];
    // Envoy ignores `append_action` for a request, so servers count on the client's own value being replaced.
    if (side === 'request') return [{ name, value, action: 'set' }];
    const index = numberField(option, 3);
    const action = actions[index];
    if (action === undefined) throw new Error(`the header ${name.slice(0, 80)} has the unknown action ${index}`);
    return [{ name, value, action }];
  });
}

/** The server may not change the route or the framing of a message. */
function isEditable(name: string): boolean {
  return !name.startsWith(':') && !framingHeaders.includes(name.toLowerCase());
}

function repeated(message: Buffer, number: number): Buffer[] {
  const values = bytesFields(message, number);
  if (values.length <= maxCheckEdits) return values;
  throw new Error(`a list has ${values.length} headers or parameters; the limit is ${maxCheckEdits}`);
}

function bytesOf(message: Buffer, number: number): string {
  return lastField(message, number).toString('latin1');
}
