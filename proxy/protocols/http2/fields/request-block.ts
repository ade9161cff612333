// Encodes the head of an upstream request as a field block, with pseudo-fields first. Connection-level fields are removed
// again, because filters can create or change requests. An invalid name or value makes the whole head invalid, and nothing
// is sent.

import type { RequestHead, Scheme } from '#proxy/protocols/exchange/exchange.ts';
import { classes, isTarget, validToken } from '#proxy/protocols/http/chars.ts';
import { noBody, statesEmptyBody, viaName, viaOf } from '#proxy/protocols/http/client-head.ts';
import { outgoing, outgoingName, type OutgoingName } from './outgoing-fields.ts';
import type { Sender } from '../sender.ts';

export interface RequestLine {
  /** Text put before the target; `` for none. */
  readonly pathPrefix: string;
  readonly host: string;
  readonly scheme: Scheme;
  /** Length of the body; -1 if unknown, -2 if there is none. */
  readonly bodyLength: number;
}

const methodName: OutgoingName = { use: outgoing.plain, index: 2, name: ':method', repeats: false };
const pathName: OutgoingName = { use: outgoing.plain, index: 4, name: ':path', repeats: false };
const authorityName: OutgoingName = { use: outgoing.plain, index: 1, name: ':authority', repeats: true };
const lengthName = outgoingName('content-length');
const via = outgoingName(viaName);
/** The gateway always accepts trailers, and gRPC servers require this field. */
const te: OutgoingName = { ...outgoingName('te'), repeats: true };
const indexed = { get: 2, post: 3, root: 4, http: 6, https: 7 } as const;
/** Maximum size of the added fields. */
const added = 160;

/** Returns the number of sent bytes, 0 if the head is invalid. */
export function sendRequest(sender: Sender, stream: number, request: RequestHead, line: RequestLine): number {
  const { method, target, headers } = request;
  const path = line.pathPrefix === '' || target === '*' ? target : line.pathPrefix + target;
  if (!validToken(method) || !validPath(path)) return 0;
  const extra = added + method.length + path.length + line.host.length;
  sender.beginBlock(headers, extra);
  if (!putFields(sender, request, line, path)) {
    sender.abandonBlock();
    return 0;
  }
  return sender.endBlock(stream, line.bodyLength === noBody);
}

function putFields({ encoder }: Sender, request: RequestHead, line: RequestLine, path: string): boolean {
  const { method } = request;
  if (method === 'GET') encoder.indexed(indexed.get);
  else if (method === 'POST') encoder.indexed(indexed.post);
  else encoder.field(methodName, method);
  encoder.indexed(line.scheme === 'https' ? indexed.https : indexed.http);
  if (path === '/') encoder.indexed(indexed.root);
  else encoder.field(pathName, path);
  if (!encoder.field(authorityName, line.host)) return false;
  const { names, values } = request.headers;
  let sentLength = '';
  for (let i = 0; i < names.length; i++) {
    const name = outgoingName(names[i] as string);
    switch (name.use) {
      case outgoing.dropped:
      case outgoing.te:
      case outgoing.host:
        continue;
      case outgoing.contentLength:
        sentLength ||= values[i] as string;
        continue;
      case outgoing.invalid:
        return false;
      default:
    }
    // Authentication between gateway and server, which does not concern the client (RFC 9110 11.7.1).
    if (name.name === 'proxy-authenticate') continue;
    if (name.name === 'proxy-authorization' && request.sendsProxyCredentials !== true) continue;
    if (!encoder.field(name, values[i] as string)) return false;
  }
  encoder.field(via, viaOf(request));
  encoder.field(te, 'trailers');
  const length = line.bodyLength === noBody && statesEmptyBody(method, sentLength) ? 0 : line.bodyLength;
  if (length >= 0) encoder.field(lengthName, String(length));
  return true;
}

function validPath(path: string): boolean {
  for (let i = 0; i < path.length; i++) {
    const code = path.charCodeAt(i);
    if (code > 255 || ((classes[code] as number) & isTarget) === 0) return false;
  }
  return path.length > 0;
}
