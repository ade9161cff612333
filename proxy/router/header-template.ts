// Values of `setHeaders`: text with nginx-style variables, parsed once per rule. The forms are `$name`, `${name}` and
// `${name:default}`, whose default applies to an empty value. An unknown variable is empty, and a dollar sign without a
// name is literal. Control characters are replaced, because captures and query parameters are percent-decoded.
// The details of a client certificate (`$ssl_client_…`) are empty unless the port's CA issued that certificate.

import { protocolName } from '#proxy/protocols/exchange/version.ts';
import type { PeerCertificate, PeerTls, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { hostOf } from './hosts/host.ts';
import type { Captures } from './captures.ts';
import { sameAddress } from '#proxy/common/primitives/net/ip.ts';
import { headerBytes, queryValue, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';

/** The source of variable values: the request before it is rewritten. */
export interface TemplateScope {
  readonly head: RequestHead;
  readonly realIp: string;
  /** HTTP version of the client, `1.1`. */
  readonly version: string;
  readonly captures: Captures | null;
  /** Result of the client's TLS handshake; undefined without TLS. */
  readonly tls: PeerTls | undefined;
}

type Variable = (scope: TemplateScope, argument: string) => string;

interface VariablePart {
  readonly read: Variable;
  readonly argument: string;
  readonly fallback: string;
}

type Part = string | VariablePart;

export interface HeaderSetter {
  /** In its configured spelling, which is sent to the upstream. */
  readonly name: string;
  readonly lower: string;
  /** null = delete the header. */
  readonly parts: readonly Part[] | null;
}

export function compileHeaderSetters(setHeaders: Readonly<Record<string, string>>): readonly HeaderSetter[] {
  return Object.entries(setHeaders).map(([name, value]) => ({
    name,
    lower: name.toLowerCase(),
    parts: value === '' ? null : parseTemplate(value),
  }));
}

/** The names without a default that are no variables, and so are empty unless a RadixTree path captures them. */
export function capturesIn(value: string): string[] {
  return parseTemplate(value).flatMap((part) =>
    typeof part !== 'string' && part.read === capture && part.fallback === '' ? part.argument : [],
  );
}

export function renderTemplate(parts: readonly Part[], scope: TemplateScope): string {
  let value = '';
  for (const part of parts) {
    if (typeof part === 'string') {
      value += part;
    } else {
      const text = part.read(scope, part.argument);
      value += text === '' ? part.fallback : text;
    }
  }
  return value;
}

function parseTemplate(template: string): readonly Part[] {
  const parts: Part[] = [];
  let text = '';
  let i = 0;
  while (i < template.length) {
    const dollar = template.indexOf('$', i);
    if (dollar === -1) break;
    text += template.slice(i, dollar);
    const braced = template[dollar + 1] === '{';
    const start = dollar + (braced ? 2 : 1);
    const end = endOfName(template, start);
    const close = braced && end > start ? closingBrace(template, end) : end;
    if (end === start || close === -1) {
      text += '$';
      i = dollar + 1;
      continue;
    }
    if (text !== '') parts.push(headerBytes(text));
    text = '';
    const fallback = braced && close > end ? headerBytes(template.slice(end + 1, close)) : '';
    parts.push(variable(template.slice(start, end), fallback));
    i = braced ? close + 1 : end;
  }
  text += template.slice(i);
  if (text !== '') parts.push(headerBytes(text));
  return parts;
}

/** Index of the `}` that ends a braced variable whose name ends at `end`, or -1 when it is malformed. */
function closingBrace(template: string, end: number): number {
  if (template[end] === '}') return end;
  return template[end] === ':' ? template.indexOf('}', end) : -1;
}

function endOfName(template: string, start: number): number {
  let end = start;
  while (end < template.length) {
    const c = template.charCodeAt(end);
    const letter = (c >= 0x41 && c <= 0x5a) || (c >= 0x61 && c <= 0x7a) || c === 0x5f;
    const digit = c >= 0x30 && c <= 0x39;
    if (!letter && !(digit && end > start)) break;
    end++;
  }
  return end;
}

function variable(name: string, fallback: string): VariablePart {
  const plain = variables.get(name);
  if (plain !== undefined) return { read: plain, argument: '', fallback };
  for (const [prefix, read] of families) {
    if (name.startsWith(prefix)) {
      const rest = name.slice(prefix.length);
      return { read, argument: prefix === 'http_' ? rest.toLowerCase().replaceAll('_', '-') : rest, fallback };
    }
  }
  return { read: capture, argument: name, fallback };
}

const host: Variable = ({ head }) => hostOf(head.authority) ?? '';
const query: Variable = ({ head }) => rawQueryOf(head.target).slice(1);
const length: Variable = ({ head }) => head.headers.get('content-length') ?? '0';
const capture: Variable = ({ captures }, name) => headerBytes(captures?.get(name) ?? '');

const variables: ReadonlyMap<string, Variable> = new Map<string, Variable>([
  ['request_method', ({ head }) => head.method],
  ['request_uri', ({ head }) => head.target],
  ['uri', ({ head }) => rawPathOf(head.target)],
  ['args', query],
  ['query_string', query],
  ['scheme', ({ head }) => head.scheme],
  ['server_protocol', protocol],
  ['request', (scope) => `${scope.head.method} ${scope.head.target} ${protocol(scope)}`],
  ['host', host],
  ['hostname', host],
  ['server_name', host],
  ['http_host', ({ head }) => head.authority],
  ['remote_addr', ({ realIp }) => realIp],
  ['remote_user', remoteUser],
  ['proxy_add_x_forwarded_for', addForwardedFor],
  ['http_x_forwarded_for', receivedForwardedFor],
  ['time_iso8601', () => localTime().iso],
  ['time_local', () => localTime().common],
  ['msec', () => String(Date.now())],
  ['content_type', ({ head }) => head.headers.get('content-type') ?? ''],
  ['content_length', length],
  ['request_length', length],
  ['request_time', () => '0.000'],
  ['ssl_protocol', ({ tls }) => tls?.protocol ?? ''],
  ['ssl_cipher', ({ tls }) => tls?.cipher ?? ''],
  ['ssl_server_name', ({ tls }) => headerBytes(tls?.servername ?? '')],
  ['ssl_client_verify', ({ tls }) => (tls === undefined ? '' : tls.authorized ? 'SUCCESS' : 'NONE')],
  ['ssl_client_s_dn', certificate(({ subject }) => subject)],
  ['ssl_client_i_dn', certificate(({ issuer }) => issuer)],
  ['ssl_client_serial', certificate(({ serialNumber }) => serialNumber)],
  ['ssl_client_sha256', certificate(({ fingerprint }) => fingerprint)],
  ['ssl_client_san', certificate(({ alternativeNames }) => alternativeNames)],
  ['ssl_client_v_end', certificate(({ validTo }) => validTo)],
]);

const families: readonly (readonly [prefix: string, read: Variable])[] = [
  ['http_', ({ head }, name) => head.headers.get(name) ?? ''],
  ['arg_', ({ head }, name) => headerBytes(queryValue(head.target, name))],
  ['cookie_', ({ head }, name) => cookie(head, name)],
];

/** Empty unless the client certificate was verified against the listener's CA. */
function certificate(read: (certificate: PeerCertificate) => string): Variable {
  return ({ tls }) => (tls?.authorized === true && tls.certificate !== null ? headerBytes(read(tls.certificate)) : '');
}

function protocol({ version }: TemplateScope): string {
  return protocolName(version);
}

/** User name of Basic credentials (RFC 7617), never the password. */
function remoteUser({ head }: TemplateScope): string {
  const value = head.headers.get('authorization') ?? '';
  if (value.slice(0, 6).toLowerCase() !== 'basic ') return '';
  const credentials = Buffer.from(value.slice(6).trim(), 'base64').toString('utf8');
  const colon = credentials.indexOf(':');
  return colon === -1 ? '' : headerBytes(credentials.slice(0, colon));
}

/** X-Forwarded-For is already set when variables are evaluated, so the address is added only if it is missing. */
function addForwardedFor({ head, realIp }: TemplateScope): string {
  const before = head.headers.getAll('x-forwarded-for').join(', ');
  if (before === '') return realIp;
  return before.split(',').some((entry) => sameAddress(entry.trim(), realIp)) ? before : `${before}, ${realIp}`;
}

/** Omits the peer address that the gateway appended. Values from an untrusted peer have already been removed. */
function receivedForwardedFor({ head }: TemplateScope): string {
  const written = head.headers.getAll('x-forwarded-for').join(', ');
  return written.slice(0, Math.max(0, written.lastIndexOf(','))).trimEnd();
}

/** First cookie of that name (RFC 6265 5.4; values may be quoted, 4.1.1). */
function cookie(head: RequestHead, name: string): string {
  for (const value of head.headers.getAll('cookie')) {
    for (const pair of value.split(';')) {
      const equals = pair.indexOf('=');
      if (equals === -1 || pair.slice(0, equals).trim() !== name) continue;
      const found = pair.slice(equals + 1).trim();
      return found.length > 1 && found.startsWith('"') && found.endsWith('"') ? found.slice(1, -1) : found;
    }
  }
  return '';
}

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/** The current time in nginx's two formats: `2024-01-31T08:15:00+01:00` and `31/Jan/2024:08:15:00 +0100`. */
function localTime(): { iso: string; common: string } {
  const now = new Date();
  const offset = -now.getTimezoneOffset();
  const sign = offset < 0 ? '-' : '+';
  const hours = two(Math.floor(Math.abs(offset) / 60));
  const minutes = two(Math.abs(offset) % 60);
  const day = two(now.getDate());
  const time = `${two(now.getHours())}:${two(now.getMinutes())}:${two(now.getSeconds())}`;
  return {
    iso: `${now.getFullYear()}-${two(now.getMonth() + 1)}-${day}T${time}${sign}${hours}:${minutes}`,
    common: `${day}/${months[now.getMonth()]}/${now.getFullYear()}:${time} ${sign}${hours}${minutes}`,
  };
}

function two(value: number): string {
  return value < 10 ? `0${value}` : String(value);
}
