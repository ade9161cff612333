// A CORS policy: which origins, methods and headers are allowed, and the response headers that say so. Origins are compared
// case-insensitively, as in Easegress.

import { type CorsRefusal, refusedHeaders, simpleMethods } from '#proxy/toolkit/fields/cors-refusal.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { canonicalOrigin } from './origins.ts';
import type { CorsSpec } from './schema.ts';

export class CorsPolicy {
  /** The gateway only declares the policy, and browsers enforce it. */
  readonly isDeclared: boolean;
  /** Lower case. */
  private readonly origins: ReadonlySet<string>;
  /** Text before and after the `*`. */
  private readonly patterns: readonly (readonly [before: string, behind: string])[];
  private readonly anyOrigin: boolean;
  private readonly methods: readonly string[];
  private readonly anyHeader: boolean;
  /** Lower case. */
  private readonly headers: ReadonlySet<string>;
  private readonly credentials: boolean;
  private readonly exposed: string;
  private readonly maxAge: string;
  private readonly methodList: string;
  private readonly headerList: string;

  constructor(spec: CorsSpec) {
    const origins = spec.allowedOrigins.map((origin) => origin.toLowerCase());
    this.anyOrigin = origins.length === 0 || origins.includes('*');
    this.origins = new Set([...origins, ...origins.map(canonicalOrigin)]);
    this.patterns = [...this.origins]
      .filter((origin) => origin.includes('*'))
      .map((origin) => [origin.slice(0, origin.indexOf('*')), origin.slice(origin.indexOf('*') + 1)]);
    this.methods =
      spec.allowedMethods.length === 0
        ? simpleMethods
        : [...new Set(spec.allowedMethods.flatMap((method) => [method, method.toUpperCase()]))];
    this.anyHeader = spec.allowedHeaders.includes('*');
    this.headers = new Set(
      spec.allowedHeaders.length === 0 ? simpleHeaders : spec.allowedHeaders.map((name) => name.toLowerCase()),
    );
    // Otherwise any web page could use the cookies of its visitors.
    this.credentials = spec.allowCredentials && !this.anyOrigin;
    this.isDeclared = spec.enforcedBy === 'browser';
    this.methodList = this.methods.join(', ');
    this.headerList = spec.allowedHeaders.join(', ');
    this.exposed = spec.exposedHeaders.join(', ');
    this.maxAge = spec.maxAge === 0 ? '' : String(Math.max(0, spec.maxAge));
  }

  /** Null if the request is allowed. `names` are the headers that a preflight announces. */
  refusalOf(origin: string, method: string, names = ''): CorsRefusal | null {
    if (!this.allowsOrigin(origin.toLowerCase())) return ['origin', origin];
    if (!this.allowsMethod(method)) return ['method', method];
    return names === '' ? null : refusedHeaders(names, this.headers);
  }

  /** For the response to an allowed preflight request. */
  grant(headers: HeaderList, origin: string, method: string, names: string): void {
    this.grantOrigin(headers, origin);
    headers.append('Access-Control-Allow-Methods', method);
    if (names !== '') headers.append('Access-Control-Allow-Headers', names);
    if (this.maxAge !== '') headers.append('Access-Control-Max-Age', this.maxAge);
  }

  /** Like grant(), but lists all that is allowed. Wildcards echo the request: with credentials `*` is literal. */
  declare(headers: HeaderList, origin: string, method: string, names: string): void {
    if (!this.allowsOrigin(origin.toLowerCase())) return;
    this.grant(
      headers,
      origin,
      this.methods.includes('*') ? method : this.methodList,
      this.anyHeader ? names : this.headerList,
    );
    if (this.exposed !== '' && !(this.exposed === '*' && this.credentials)) {
      headers.append('Access-Control-Expose-Headers', this.exposed);
    }
  }

  /** Like expose(), but the server cannot allow other origins. */
  replace(headers: HeaderList, origin: string): void {
    headers.delete('access-control-allow-origin');
    if (this.allowsOrigin(origin.toLowerCase())) this.expose(headers, origin);
    else for (const name of ownFields) headers.delete(name);
  }

  /** Lets scripts read the response. If the server handles CORS itself, its headers are kept. */
  expose(headers: HeaderList, origin: string): void {
    if (headers.has('access-control-allow-origin')) return;
    for (const name of ownFields) headers.delete(name);
    // For requests with credentials, browsers treat `*` as a literal header name.
    const exposed = this.exposed === '*' && this.credentials ? [...new Set(headers.names)].join(', ') : this.exposed;
    this.grantOrigin(headers, origin);
    if (exposed !== '') headers.append('Access-Control-Expose-Headers', exposed);
  }

  private grantOrigin(headers: HeaderList, origin: string): void {
    headers.append('Access-Control-Allow-Origin', this.anyOrigin ? '*' : origin);
    if (this.credentials) headers.append('Access-Control-Allow-Credentials', 'true');
  }

  private allowsMethod(method: string): boolean {
    return method === 'OPTIONS' || this.methods.includes(method) || this.methods.includes('*');
  }

  private allowsOrigin(origin: string): boolean {
    if (this.anyOrigin || this.origins.has(origin)) return true;
    return this.patterns.some(
      ([before, behind]) =>
        origin.length >= before.length + behind.length && origin.startsWith(before) && origin.endsWith(behind),
    );
  }
}

const simpleHeaders = ['accept', 'content-type', 'x-requested-with'];
const ownFields = ['access-control-allow-credentials', 'access-control-expose-headers'];
