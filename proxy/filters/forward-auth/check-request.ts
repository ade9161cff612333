// Builds the call to a server of Envoy's external authorization protocol. The numbers are those of the fields in
// https://www.envoyproxy.io/docs/envoy/latest/api-v3/service/auth/v3/attribute_context.proto

import { isUtf8 } from 'node:buffer';
import { encodeField, encodeNumber, grpcMessage } from '#proxy/common/primitives/protobuf.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { normalName } from '#proxy/protocols/exchange/copies.ts';
import type { PeerCertificate } from '#proxy/protocols/exchange/exchange.ts';
import { isGrpc, writeTimeout } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { forHeader } from '#proxy/toolkit/variables/bytes.ts';
import { compileText } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { type BuildRequest, configuredHeaders, depthHeader, depthOf } from './auth-request.ts';
import { type ForwardAuthSpec, timeoutOf } from './schema.ts';

/** With this header, Envoy says whether it has truncated the body. A client must not be able to set the header. */
const partialBodyHeader = 'x-envoy-auth-partial-body';

const escapedCertificate = compileText('$ssl_client_escaped_cert');

export function compileCheckRequest(spec: ForwardAuthSpec, scope: FilterScope): BuildRequest {
  const { host: authority, protocol } = new URL(spec.url);
  const headersOf = compileHeaders(spec, scope);
  const extensions = Object.entries(spec.contextExtensions ?? {}).map(([name, value]) =>
    encodeField(10, encodeField(1, name), encodeField(2, value)),
  );
  const timeout = writeTimeout(timeoutOf(spec));
  return (variables, body) => {
    const { ctx, request } = variables;
    const { peer } = ctx;
    const now = Date.now();
    const time = encodeField(1, encodeNumber(1, Math.floor(now / 1000)), encodeNumber(2, (now % 1000) * 1e6));
    const attributes = encodeField(
      1,
      encodeField(1, addressField(ctx.realIp, ctx.realIp === peer.address ? peer.port : 0), ...identity(variables)),
      encodeField(2, addressField(peer.localAddress, peer.localPort)),
      encodeField(4, time, encodeField(2, ...httpFields(variables, headersOf(variables), body))),
      ...extensions,
      ...(peer.tls === undefined ? [] : [encodeField(12, textField(1, peer.tls.servername))]),
    );
    return {
      method: 'POST',
      target: '/envoy.service.auth.v3.Authorization/Check',
      authority,
      scheme: protocol === 'https:' ? 'https' : 'http',
      headers: HeaderList.of(
        ['Host', authority],
        ['content-type', 'application/grpc'],
        ['te', 'trailers'],
        ['grpc-timeout', timeout],
        [depthHeader, String(depthOf(request.headers) + 1)],
      ),
      body: new BufferBody(grpcMessage(attributes)),
      tunnel: null,
      isSafe: true,
    };
  };
}

/** As in Envoy, names are in lower case, and the lines of one header are joined. */
function compileHeaders(spec: ForwardAuthSpec, scope: FilterScope): (variables: Variables) => Map<string, string> {
  const added = configuredHeaders(spec, scope).map(
    ([name, text]) => [name.toLowerCase(), compileText(text, forHeader)] as const,
  );
  const omitted = new Set([...added.map(([name]) => name), 'host', depthHeader, partialBodyHeader].map(normalName));
  const sent = spec.sendHeaders === undefined ? null : new Set(spec.sendHeaders.map((name) => name.toLowerCase()));
  return (variables) => {
    const { method, authority, target, request } = variables;
    const headers = new Map<string, string>();
    if (sent === null) {
      headers.set(':authority', authority).set(':method', method).set(':path', target).set(':scheme', request.scheme);
    }
    request.headers.names.forEach((name, index) => {
      const lower = name.toLowerCase();
      if (omitted.has(normalName(name)) || sent?.has(lower) === false) return;
      const value = request.headers.values[index] ?? '';
      const earlier = headers.get(lower);
      headers.set(lower, earlier === undefined ? value : earlier + (lower === 'cookie' ? '; ' : ',') + value);
    });
    for (const [name, valueOf] of added) {
      const value = valueOf(variables);
      if (value !== '') headers.set(name, value);
    }
    if (spec.forwardBody !== undefined) headers.set(partialBodyHeader, 'false');
    return headers;
  };
}

/** The fields of `AttributeContext.HttpRequest`. */
function httpFields(variables: Variables, headers: ReadonlyMap<string, string>, body: Buffer | null): Buffer[] {
  const { ctx, request } = variables;
  const fields = [
    textField(1, ctx.requestId),
    textField(2, variables.method),
    ...[...headers].map(([name, value]) => encodeField(3, textField(1, name), textField(2, value))),
    textField(4, variables.target),
    textField(5, variables.authority),
    textField(6, request.scheme),
    encodeNumber(9, request.body?.length ?? 0),
    textField(10, `HTTP/${request.version ?? '1.1'}`),
  ];
  if (body === null) return fields;
  // The text field `body` (11) is set even for invalid UTF-8. Otherwise one invalid byte would hide a request from a
  // policy that reads only that field, and not `raw_body` (12).
  const text = asUtf8(body);
  fields.push(encodeField(11, text));
  if (text !== body || isGrpc(request.headers)) fields.push(encodeField(12, body));
  return fields;
}

function addressField(address: string, port: number): Buffer {
  return encodeField(1, encodeField(1, textField(2, address), encodeNumber(3, port)));
}

/** The fields `principal` and `certificate`, only for a client whose certificate was verified. */
function identity(variables: Variables): Buffer[] {
  const { tls } = variables.ctx.peer;
  if (tls?.authorized !== true || tls.certificate === null) return [];
  return [encodeField(4, principalOf(tls.certificate)), encodeField(5, escapedCertificate(variables))];
}

/** Chooses the principal as Envoy does: the certificate's first URI, else its first DNS name, else its subject. */
function principalOf({ alternativeNames, subject }: PeerCertificate): string {
  // Node escapes the commas within a name, so they cannot be mistaken for separators.
  const names = alternativeNames.split(', ');
  const name = names.find((each) => each.startsWith('URI:')) ?? names.find((each) => each.startsWith('DNS:'));
  return name?.slice(4) ?? subject;
}

/** `bytes` has one character per byte, like a header value. */
function textField(number: number, bytes: string): Buffer {
  return encodeField(number, asUtf8(Buffer.from(bytes, 'latin1')));
}

/** Servers refuse a message with invalid UTF-8 in a string. In such data, bytes outside ASCII become `!`. */
function asUtf8(data: Buffer): Buffer {
  if (isUtf8(data)) return data;
  const text = Buffer.from(data);
  for (let i = 0; i < text.length; i++) if ((text[i] ?? 0) > 0x7f) text[i] = 0x21;
  return text;
}
