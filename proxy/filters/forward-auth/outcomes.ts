// Applies a verdict of the authentication server to the client's request and response.

import { deleteRequestHeader, normalName } from '#proxy/protocols/exchange/copies.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, rejection } from '#proxy/pipeline/answers.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import type { Getter } from '#proxy/toolkit/variables/built-in.ts';
import { compileText, compileUrl } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { framingHeaders } from './auth-request.ts';
import { addValue, editHeader, editRequest } from './check-edits.ts';
import type { Admission, HeaderEdit } from './check-response.ts';
import type { ForwardAuthSpec } from './schema.ts';

export class Outcomes {
  private readonly spec: ForwardAuthSpec;
  private readonly scope: FilterScope;
  /** Header names as written in the spec, by their normalised form. */
  private readonly copied: ReadonlyMap<string, string>;
  private readonly assignments: readonly (readonly [name: string, value: Getter])[];
  private readonly signIn: Getter | null;
  private readonly errors = new Map<number, ProxyError>();

  constructor(spec: ForwardAuthSpec, scope: FilterScope) {
    this.spec = spec;
    this.scope = scope;
    this.copied = new Map(
      spec.copyHeaders
        .map((name) => [normalName(name), name] as const)
        .filter(([name]) => !framingHeaders.includes(name)),
    );
    this.assignments = Object.entries(spec.variables).map(([name, text]) => [name.toLowerCase(), compileText(text)]);
    this.signIn = spec.signIn === undefined ? null : compileUrl(spec.signIn);
  }

  /** Any other status is a failure of the server. */
  isVerdict(status: number): boolean {
    const admits = this.spec.requireOk === true ? status === 200 : status >= 200 && status < 300;
    return admits || status === 401 || status === 403 || this.isRelayed(status);
  }

  /**
   * Whether the client gets the server's response with its headers and body. A gRPC server may refuse with any status.
   */
  isRelayed(status: number): boolean {
    const isRefusal = this.spec.protocol === 'grpc' || (status >= 300 && status < 500);
    return this.spec.relayRefusals && isRefusal && (status !== 401 || this.signIn === null);
  }

  /** Returns the result of the filter. `body` is only used if the response is relayed. */
  apply(variables: Variables, head: ResponseHead, body: Body | null): '' | 'denied' {
    if (head.status >= 300) return this.deny(variables, head, body);
    this.assign(variables, head);
    this.passCookies(variables.ctx, head.headers.getAll('set-cookie'));
    return this.admit(variables, head.headers);
  }

  /** Admits a request with `protocol: grpc`, where the server's response lists the changes to make. */
  applyAdmission(variables: Variables, admission: Admission): '' {
    const { ctx, request } = variables;
    const { requestHeaders, responseHeaders } = admission;
    const headers = HeaderList.of(...requestHeaders.map(({ name, value }) => [name, value] as const));
    this.assign(variables, { status: 200, reason: '', headers });
    this.admit(variables, null);
    editRequest(ctx, request, admission);
    const isCookie = ({ name }: HeaderEdit): boolean => name.toLowerCase() === 'set-cookie';
    this.passCookies(
      ctx,
      responseHeaders.filter(isCookie).map(({ value }) => value),
    );
    const others = responseHeaders.filter((edit) => !isCookie(edit));
    if (others.length > 0) ctx.onResponse((response) => others.forEach((edit) => editHeader(response.headers, edit)));
    return '';
  }

  deny(variables: Variables, head: ResponseHead, body: Body | null): 'denied' {
    const { ctx } = variables;
    const { status, reason, headers } = head;
    this.assign(variables, head);
    this.passCookies(ctx, headers.getAll('set-cookie'));
    if (this.isRelayed(status)) {
      headers.delete('set-cookie');
      ctx.response = { status, reason, headers, body };
    } else this.refuse(variables, head);
    const error =
      this.errors.get(status) ?? rejection(this.scope, status, `the authentication server responds with ${status}`);
    this.errors.set(status, error);
    ctx.fail(error);
    this.scope.count('denied');
    return 'denied';
  }

  /** `identity` is null if the server was not called. */
  admit({ ctx, request: { headers } }: Variables, identity: HeaderList | null): '' {
    const copied =
      this.spec.copyAllHeaders === true ? new Map([...copiable(identity?.names ?? []), ...this.copied]) : this.copied;
    if (copied.size > 0) {
      const present = headers.withheld === null ? headers.names : [...headers.names, ...headers.withheld.names];
      for (const name of present.filter((one) => copied.has(normalName(one)))) headers.delete(name.toLowerCase());
      identity?.names.forEach((name, index) => {
        const value = identity.values[index] ?? '';
        const copiedName = (this.spec.removeOnly === true ? this.copied : copied).get(normalName(name));
        if (value !== '' && copiedName !== undefined) addValue(headers, copiedName, value);
      });
    }
    for (const name of removalsIn(identity)) deleteRequestHeader(headers, name);
    // The flow has jumped here as an alternative to a filter that refused the request.
    if ((ctx.response?.status ?? 0) >= 400) {
      ctx.response = null;
      ctx.fail(null);
    }
    return '';
  }

  private assign(variables: Variables, head: ResponseHead): void {
    variables.response = head;
    for (const [name, value] of this.assignments) variables.set(name, value(variables));
    variables.response = null;
  }

  private refuse(variables: Variables, head: ResponseHead): void {
    const { ctx, request, authority } = variables;
    // If an alternative filter responded with 401, the client can still try that alternative.
    const challengers = [ctx.response, head].filter((response) => response?.status === 401);
    if (challengers.length === 0) return answerWith(ctx, head.status);
    if (this.signIn !== null) {
      const url = this.signIn(variables);
      const location = url.startsWith('/') ? `${request.scheme}://${authority}${url}` : url;
      return answerWith(ctx, 302, '', HeaderList.of(['Location', location]));
    }
    const challenges = challengers.flatMap((response) => response?.headers.getAll('www-authenticate') ?? []);
    answerWith(ctx, 401, '', HeaderList.of(...challenges.map((value) => ['WWW-Authenticate', value] as const)));
  }

  private passCookies(ctx: RequestContext, cookies: readonly string[]): void {
    const { setCookies } = this.spec;
    if (setCookies === 'never' || cookies.length === 0) return;
    ctx.onResponse(({ status, headers }) => {
      if (setCookies === 'success' && status >= 400) return;
      for (const cookie of cookies) headers.append('Set-Cookie', cookie);
    });
  }
}

const removalHeader = 'x-envoy-auth-headers-to-remove';

/** The headers that an HTTP server wants to keep from the backend, such as the client's credential. */
function removalsIn(identity: HeaderList | null): string[] {
  if (identity?.has(removalHeader) !== true) return [];
  const names = identity.joined(removalHeader).toLowerCase().split(',');
  return [removalHeader, ...names.map((name) => name.trim()).filter((name) => !framingHeaders.includes(name))];
}

/** Copying these would change what the client's own request means. */
const ofResponse = /^(?:content-.*|date|server|set-cookie|cache-control|vary|etag|expires|last-modified|trailer)$/;

function copiable(names: readonly string[]): [string, string][] {
  return names
    .map((name): [string, string] => [normalName(name), name])
    .filter(([name]) => !framingHeaders.includes(name) && !ofResponse.test(name));
}
