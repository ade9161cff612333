// Builds the request to the authentication server: the client's headers, a description of its request, and, with
// `forwardBody`, its body.

import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { normalName } from '#proxy/protocols/exchange/copies.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { alignForwarded } from '#proxy/router/clients/forwarded.ts';
import { credentialText } from '#proxy/toolkit/credentials/credential-text.ts';
import type { UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { forHeader, forUrl } from '#proxy/toolkit/variables/bytes.ts';
import { compileText, compileUrl, literal } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { type ForwardAuthSpec, splitAuthUrl } from './schema.ts';

/** `body` is null unless it is forwarded. */
export type BuildRequest = (variables: Variables, body: Buffer | null) => UpstreamRequest;

/** Counts nested authentication requests. If `url` leads back to its own route, they would otherwise never end. */
export const depthHeader = 'easegress-auth-depth';

/** Servers differ in which of these they read. All are set, so that a client cannot describe another request. */
const description = {
  'X-Forwarded-Method': '$request_method',
  'X-Forwarded-Uri': '$request_uri',
  'X-Forwarded-Host': '$http_host',
  'X-Original-Method': '$request_method',
  'X-Original-URI': '$request_uri',
  'X-Original-URL': '$scheme://$http_host$request_uri',
  'X-Normalized-Path': '$easegress_normalized_path',
  'X-Real-IP': '$remote_addr',
};

export const framingHeaders = [
  'connection',
  'content-length',
  'expect',
  'host',
  'keep-alive',
  'te',
  'transfer-encoding',
  'upgrade',
];

const forwardingHeaders = ['x-forwarded-for', 'x-forwarded-proto', 'x-forwarded-host', 'x-forwarded-port'];

/** These headers refer to another resource, and would make the server respond with 304, 412 or 416. */
const conditions = ['if-match', 'if-modified-since', 'if-none-match', 'if-range', 'if-unmodified-since', 'range'];

export function compileAuthRequest(spec: ForwardAuthSpec, scope: FilterScope): BuildRequest {
  const { origin = '', target: path = '' } = splitAuthUrl(spec.url) ?? {};
  const configured = [...Object.entries(description), ...configuredHeaders(spec, scope)];
  const byName = new Map(configured.map(([name, text]) => [name.toLowerCase(), { name, text }]));
  const added = [...byName]
    .filter(([lower, { text }]) => text !== '' && lower !== depthHeader && !framingHeaders.includes(lower))
    .map(([, { name, text }]) => ({ name, value: compileText(text, forHeader) }));
  const omitted = new Set([...byName.keys(), ...framingHeaders, ...conditions, depthHeader].map(normalName));
  const sent = spec.sendHeaders === undefined ? null : new Set(spec.sendHeaders.map((name) => name.toLowerCase()));
  const ownHost = new URL(origin).host;
  const host = compileText(byName.get('host')?.text ?? '');
  const method = compileText(spec.method);
  const targetOf = compileUrl(path);
  const scheme = origin.startsWith('https:') ? 'https' : 'http';
  return (variables, body) => {
    const { names, values } = variables.request.headers;
    const authority = forUrl(host(variables)) || ownHost;
    const headers = new HeaderList(['Host'], [authority]);
    for (let i = 0; i < names.length; i++) {
      const name = names[i] ?? '';
      if (!omitted.has(normalName(name)) && sent?.has(name.toLowerCase()) !== false)
        headers.append(name, values[i] ?? '');
    }
    for (const { name, value } of added) {
      const text = value(variables);
      if (text !== '') headers.append(name, text);
    }
    headers.append(depthHeader, String(depthOf(variables.request.headers) + 1));
    const differs = (name: string): boolean => headers.get(name) !== variables.request.headers.get(name);
    if (!byName.has('forwarded') && forwardingHeaders.some(differs)) alignForwarded(headers);
    const rest = targetOf(variables);
    const target = rest.startsWith('/') ? rest : `/${rest}`;
    return {
      method: method(variables),
      target,
      authority,
      scheme,
      headers,
      body: body === null || body.length === 0 ? null : new BufferBody(body),
      tunnel: null,
      sendsProxyCredentials: true,
      isSafe: true,
    };
  };
}

/** Values from `valueFrom` are escaped, so that a `$` in a secret is not read as a variable. */
export function configuredHeaders({ headers }: ForwardAuthSpec, scope: FilterScope): [name: string, text: string][] {
  return Object.entries(headers).map(([name, field]) => [
    name,
    typeof field === 'string' ? field : literal(credentialText(scope, field)),
  ]);
}

export function depthOf(headers: HeaderList): number {
  return Math.max(0, Number(headers.get(depthHeader)) || 0);
}
