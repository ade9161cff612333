// Requests and responses in templates, with the fields and methods of Go's http.Request and http.Response. Everything is
// computed on demand.

import { STATUS_CODES } from 'node:http';
import { protocolName } from '#proxy/protocols/exchange/version.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { PeerTls } from '#proxy/protocols/exchange/exchange.ts';
import { canonicalName, type HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { normalizedPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { noteHeaderUse } from '#proxy/pipeline/workflow-slots.ts';
import { mayBeEndless } from '#proxy/protocols/exchange/stream-types.ts';
import { textOfBytes } from '../bytes.ts';
import { responseUse } from '../response-use.ts';
import { Fault, LimitFault } from '../errors.ts';
import { escapeQuery } from '../functions/builtin.ts';
import { unescapeQuery } from '../functions/encoding.ts';
import { parseJsonBody } from '../formats/json.ts';
import { sharedParse } from '../shared-parses.ts';
import { GoMap, GoObject, type Member, int64, typedList } from '../values.ts';
import { parseYaml } from '../formats/yaml.ts';
import { decodedBody, documentText } from './decoded-body.ts';

type Table<R> = Readonly<Record<string, R>>;

/** Takes fields, methods without arguments, and methods with a name as their argument. */
function members<T>(
  fields: Table<(self: T) => unknown>,
  methods: Table<(self: T) => unknown> = {},
  named: Table<(self: T, name: string) => unknown> = {},
): ReadonlyMap<string, Member> {
  return new Map([
    ...Object.entries(fields).map(([name, read]): [string, Member] => [name, { params: null, read }]),
    ...Object.entries(methods).map(([name, read]): [string, Member] => [name, { params: [], read }]),
    ...Object.entries(named).map(([name, read]): [string, Member] => [name, { params: ['string'], read }]),
  ]);
}

const strings: readonly string[] = [];

/** http.Header, with names in canonical form such as `X-Name`. */
class HeaderMap extends GoMap {
  private readonly message: MessageObject;
  private found: ReadonlyMap<string, readonly string[]> | null = null;

  constructor(message: MessageObject) {
    super('http.Header', new Map(), strings);
    this.message = message;
  }

  override get entries(): ReadonlyMap<string, unknown> {
    this.message.headersFor('*');
    return this.byName();
  }

  override get(key: string): unknown {
    this.message.headersFor(key.toLowerCase());
    return this.byName().get(key);
  }

  private byName(): ReadonlyMap<string, unknown> {
    if (this.found !== null) return this.found;
    const found = new Map<string, string[]>();
    const { names, values } = this.message.headers;
    for (const [i, name] of names.entries()) {
      const key = canonicalName(name);
      // Go removes it; templates use `.Host`.
      if (key === 'Host') continue;
      const value = headerText(values[i] as string);
      const known = found.get(key);
      if (known === undefined) found.set(key, typedList('[]string', [value]));
      else known.push(value);
    }
    return (this.found = found);
  }

  first(name: string): string {
    const lower = name.toLowerCase();
    const value = lower === 'host' ? undefined : this.message.headersFor(lower).get(lower);
    return value === undefined ? '' : headerText(value);
  }

  override get methods(): ReadonlyMap<string, Member> {
    return headerMethods;
  }
}

const headerMethods = members<HeaderMap>(
  {},
  {},
  {
    Get: (self, name) => self.first(name),
    Values: (self, name) => self.get(canonicalName(name)) ?? typedList('[]string', []),
  },
);

/** Header values have one character per byte. */
function headerText(value: string): string {
  for (let i = 0; i < value.length; i++) {
    if (value.charCodeAt(i) > 0x7f) return textOfBytes(Buffer.from(value, 'latin1'));
  }
  return value;
}

/** url.Values: query parameters. */
class QueryMap extends GoMap {
  override get methods(): ReadonlyMap<string, Member> {
    return queryMethods;
  }
}

const queryMethods = members<QueryMap>(
  {},
  { Encode: encodeQuery },
  {
    Get: (self, name) => (self.get(name) as string[] | undefined)?.[0] ?? '',
    Has: (self, name) => self.get(name) !== undefined,
  },
);

function encodeQuery(query: QueryMap): string {
  const pairs = [...query.entries].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return pairs
    .flatMap(([name, values]) => (values as string[]).map((value) => `${escapeQuery(name)}=${escapeQuery(value)}`))
    .join('&');
}

function queryOf(target: string): QueryMap {
  const found = new Map<string, string[]>();
  for (const pair of rawQueryOf(target).slice(1).split('&')) {
    if (pair === '' || pair.includes(';')) continue;
    const equals = pair.indexOf('=');
    const name = unescaped(equals === -1 ? pair : pair.slice(0, equals));
    const value = unescaped(equals === -1 ? '' : pair.slice(equals + 1));
    // Like Go, skips parameters with invalid escapes.
    if (name === null || value === null) continue;
    const known = found.get(name);
    if (known === undefined) found.set(name, typedList('[]string', [value]));
    else known.push(value);
  }
  return new QueryMap('url.Values', found, strings);
}

function unescaped(text: string): string | null {
  try {
    return unescapeQuery(headerText(text));
  } catch (error) {
    if (error instanceof Fault) return null;
    throw error;
  }
}

/** *url.URL of a request that a server received, which has neither scheme nor host. */
class UrlObject extends GoObject {
  readonly type = '*url.URL';
  readonly target: string;

  constructor(target: string) {
    super();
    this.target = target;
  }

  get members(): ReadonlyMap<string, Member> {
    return urlMembers;
  }

  toString(): string {
    return this.target;
  }
}

const urlMembers = members<UrlObject>(
  {
    Path: ({ target }) => decodedPathOf(target),
    RawPath: ({ target }) => (rawPathOf(target).includes('%') ? rawPathOf(target) : ''),
    RawQuery: ({ target }) => rawQueryOf(target).slice(1),
    Scheme: () => '',
    Host: () => '',
    Fragment: () => '',
  },
  {
    Query: ({ target }) => queryOf(target),
    EscapedPath: ({ target }) => rawPathOf(target),
    RequestURI: ({ target }) => target,
    String: ({ target }) => target,
    Hostname: () => '',
    Port: () => '',
  },
);

/** *http.Cookie. */
class CookieObject extends GoObject {
  readonly type = '*http.Cookie';
  readonly name: string;
  readonly value: string;

  constructor(name: string, value: string) {
    super();
    this.name = name;
    this.value = value;
  }

  get members(): ReadonlyMap<string, Member> {
    return cookieMembers;
  }

  toString(): string {
    return `${this.name}=${this.value}`;
  }
}

const cookieMembers = members<CookieObject>({ Name: ({ name }) => name, Value: ({ value }) => value });

/** *tls.ConnectionState of the client's connection. */
class TlsObject extends GoObject {
  readonly type = '*tls.ConnectionState';
  readonly tls: PeerTls;

  constructor(tls: PeerTls) {
    super();
    this.tls = tls;
  }

  get members(): ReadonlyMap<string, Member> {
    return tlsMembers;
  }

  toString(): string {
    return this.tls.protocol;
  }
}

const tlsMembers = members<TlsObject>({ ServerName: ({ tls }) => tls.servername });

function cookiesOf(headers: HeaderList, field: string): CookieObject[] {
  const cookies: CookieObject[] = [];
  for (const line of headers.getAll(field)) {
    for (const part of field === 'cookie' ? line.split(';') : [line.split(';', 1)[0] ?? '']) {
      const [, name, value = ''] = /^([^\s=]+)=(.*)$/.exec(part.trim()) ?? [];
      if (name !== undefined) cookies.push(new CookieObject(name, headerText(value.replace(/^"(.*)"$/, '$1'))));
    }
  }
  return typedList('[]*http.Cookie', cookies);
}

/** Placeholder for a body that has not been read. Using it throws BodyNeeded. */
export const unread = Buffer.alloc(0);

export class BodyNeeded extends Error {
  readonly headers: HeaderList;

  constructor(headers: HeaderList) {
    super('the body has not been read');
    this.headers = headers;
  }
}

abstract class MessageObject extends GoObject {
  readonly headers: HeaderList;
  /** Null if the template does not use it. */
  private readonly content: Buffer | null;
  private decoded: Buffer | null = null;
  /** By parser. A template may use a body many times, for example in a loop. */
  private results: Map<unknown, unknown> | null = null;

  constructor(headers: HeaderList, body: Buffer | null) {
    super();
    this.headers = headers;
    this.content = body;
  }

  /**
   * The caller names the header that it will read, in lower case, or `*` for all. A client's request records the name,
   * because a response that depends on a credential must stay private.
   */
  headersFor(_name: string): HeaderList {
    return this.headers;
  }

  get body(): Buffer | null {
    if (this.content === unread) throw new BodyNeeded(this.headers);
    return this.content;
  }

  get text(): string {
    return this.once(textOfBytes, () => this.read(textOfBytes));
  }

  /** Parses the body once, so a template sees its own changes to the result, as in Easegress. */
  parse(parser: (text: string) => unknown): unknown {
    const { headers, content } = this;
    const parse = (): unknown => this.read((body) => parser(documentText(headers, body)));
    return this.once(parser, () =>
      content === null ? parse() : sharedParse({ parser, headers, body: content }, parse),
    );
  }

  private once<T>(key: unknown, compute: () => T): T {
    const results = (this.results ??= new Map());
    if (!results.has(key)) results.set(key, compute());
    return results.get(key) as T;
  }

  protected read<T>(parser: (body: Buffer) => T): T {
    this.decoded ??= decodedBody(this.headers, this.body ?? Buffer.alloc(0));
    return parser(this.decoded);
  }

  /** A template may test the length before it uses a body, so an unread body without a declared length is measured. */
  get length(): number {
    const declared = this.headers.get('content-length');
    const staysUnread = this.content === unread && (declared !== undefined || this.isStream);
    return (staysUnread ? null : this.body)?.length ?? Number(declared ?? -1);
  }

  protected get isStream(): boolean {
    return false;
  }
}

const messageMembers = members<MessageObject>(
  {
    Header: (self) => new HeaderMap(self),
    ContentLength: ({ length }) => int64(BigInt(Number.isSafeInteger(length) ? length : -1)),
  },
  {
    RawBody: ({ body }) => body ?? Buffer.alloc(0),
    Body: ({ text }) => text,
    JSONBody: (self) => self.parse(jsonBody),
    YAMLBody: (self) => self.parse(parseYaml),
  },
);

function jsonBody(text: string): unknown {
  try {
    // .NET and PowerShell write a byte order mark, which parsers may ignore (RFC 8259 8.1).
    return parseJsonBody(text.startsWith('\uFEFF') ? text.slice(1) : text);
  } catch (error) {
    throw error instanceof Fault && !(error instanceof LimitFault) ? new Fault('the body is not valid JSON') : error;
  }
}

/** The client sent a body that the template cannot read. */
export class ClientFault extends Fault {
  readonly status: number;

  constructor(fault: Fault) {
    super(fault.message);
    this.status = fault instanceof LimitFault ? 413 : 400;
  }
}

type Client = Pick<RequestContext, 'peer' | 'sentTarget' | 'get' | 'set'> & Partial<Pick<RequestContext, 'trace'>>;

export class RequestObject extends MessageObject {
  readonly type = '*httpprot.builderRequest';
  readonly request: PipelineRequest;
  readonly client: Client;

  constructor(request: PipelineRequest, body: Buffer | null, client: Client) {
    super(request.headers, body);
    this.request = request;
    this.client = client;
  }

  override headersFor(name: string): HeaderList {
    const { headers, request, client } = this;
    // Requests that a template has built have no HTTP version.
    if (request.version !== undefined && (name === '*' || headers.has(name))) noteHeaderUse(client, name);
    // A header in `cacheKeyHeaders` may have been filled from a response, so reading it counts as reading a response.
    responseUse.isActive ||= request.cacheKeyHeaders?.some((keyed) => name === '*' || keyed === name) === true;
    return headers;
  }

  protected override read<T>(parser: (body: Buffer) => T): T {
    try {
      return super.read(parser);
    } catch (error) {
      // Requests that a template has built have no HTTP version, and their errors are not the client's.
      throw error instanceof Fault && this.request.version !== undefined ? new ClientFault(error) : error;
    }
  }

  override get length(): number {
    return this.request.body === null ? Math.max(0, super.length) : super.length;
  }

  get members(): ReadonlyMap<string, Member> {
    return requestMembers;
  }

  toString(): string {
    return `${this.request.method} ${this.request.target}`;
  }
}

const requestMembers: ReadonlyMap<string, Member> = new Map([
  ...messageMembers,
  ...members<RequestObject>(
    {
      Method: ({ request }) => request.method,
      URL: ({ request }) => new UrlObject(request.target),
      RequestURI: ({ request }) => request.target,
      NormalizedPath: ({ request }) => normalizedPathOf(request.target),
      SentTarget: ({ client }) => client.sentTarget,
      TraceID: ({ client }) => client.trace?.traceId ?? '',
      Host: ({ request }) => request.authority,
      RemoteAddr: ({ client: { peer } }) => joinHostPort(peer.address, peer.port),
      TLS: ({ client: { peer } }) => (peer.tls === undefined ? null : new TlsObject(peer.tls)),
      Proto: ({ request }) => protocolName(request.version),
      ProtoMajor: ({ request }) => BigInt(request.version?.[0] ?? 1),
      ProtoMinor: ({ request }) => ((request.version ?? '1.1') === '1.1' ? 1n : 0n),
    },
    {
      UserAgent: ({ headers }) => headerText(headers.get('user-agent') ?? ''),
      Referer: ({ headers }) => headerText(headers.get('referer') ?? ''),
      Cookies: (self) => cookiesOf(self.headersFor('cookie'), 'cookie'),
      // Used by the function `username`.
      username: (self) => usernameOf(self.headersFor('authorization').get('authorization') ?? ''),
    },
    {
      FormValue: ({ request }, name) => (queryOf(request.target).get(name) as string[] | undefined)?.[0] ?? '',
      Cookie(self, name) {
        const cookie = cookiesOf(self.headersFor('cookie'), 'cookie').find((one) => one.name === name);
        if (cookie === undefined) throw new Fault(`the request has no cookie \`${name}\``);
        return cookie;
      },
    },
  ),
]);

function usernameOf(authorization: string): string {
  const [, encoded] = /^basic +([A-Za-z0-9+/]+=*)$/i.exec(authorization) ?? [];
  const text = encoded === undefined ? '' : textOfBytes(Buffer.from(encoded, 'base64'));
  return text.includes(':') ? text.slice(0, text.indexOf(':')) : '';
}

export class ResponseObject extends MessageObject {
  readonly type = '*httpprot.builderResponse';
  readonly response: PipelineResponse;

  constructor(response: PipelineResponse, body: Buffer | null) {
    super(response.headers, body);
    this.response = response;
  }

  protected override get isStream(): boolean {
    return mayBeEndless(this.headers);
  }

  get members(): ReadonlyMap<string, Member> {
    return responseMembers;
  }

  toString(): string {
    return `status ${this.response.status}`;
  }
}

const responseMembers: ReadonlyMap<string, Member> = new Map([
  ...messageMembers,
  ...members<ResponseObject>(
    {
      StatusCode: ({ response }) => BigInt(response.status),
      Status: ({ response }) => `${response.status} ${response.reason || (STATUS_CODES[response.status] ?? '')}`.trim(),
      Proto: () => 'HTTP/1.1',
    },
    { Cookies: ({ headers }) => cookiesOf(headers, 'set-cookie') },
  ),
]);
