// Merges an upstream's response with the one already in the namespace. Easegress accumulates the headers of earlier
// attempts. Here each response starts from the headers that existed before the first attempt.

import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';

/** A response from a server, which remembers the headers it started from. */
export class UpstreamResponse implements PipelineResponse {
  status: number;
  reason: string;
  headers: HeaderList;
  body: Body | null;
  hasIdleTimeout: boolean;
  upstream: PipelineResponse['upstream'];
  readonly upstreamSecurityPolicies: PipelineResponse['upstreamSecurityPolicies'];
  /** Headers of a response that another filter had created, or null. */
  readonly base: HeaderList | null;

  constructor(head: ResponseHead, body: Body | null, base: HeaderList | null) {
    this.status = head.status;
    this.reason = head.reason;
    this.headers = base === null ? head.headers : merge(base, head.headers);
    this.body = body;
    this.hasIdleTimeout = head.hasIdleTimeout === true;
    this.upstreamSecurityPolicies = head.status < 400 ? undefined : head.headers.getAll('content-security-policy');
    this.base = base;
  }
}

/** The headers that a response starts from when `earlier` is in the namespace. */
export function baseOf(earlier: PipelineResponse | null): HeaderList | null {
  if (earlier === null) return null;
  return earlier instanceof UpstreamResponse ? earlier.base : earlier.headers;
}

/** The upstream's `Access-Control-*` fields replace existing fields; all others are appended. */
function merge(base: HeaderList, headers: HeaderList): HeaderList {
  const merged = new HeaderList();
  for (let i = 0; i < base.length; i++) {
    const name = base.names[i] as string;
    if (describesBody(name) || (isAccessControl(name) && headers.has(name.toLowerCase()))) continue;
    merged.append(name, base.values[i] as string);
  }
  for (let i = 0; i < headers.length; i++) merged.append(headers.names[i] as string, headers.values[i] as string);
  return merged;
}

function isAccessControl(name: string): boolean {
  return name.length > 15 && sameName(name.slice(0, 15), 'access-control-');
}

/** Fields that describe the earlier body, which the upstream's body replaces. */
function describesBody(name: string): boolean {
  return bodyFields.has(name.toLowerCase());
}

const bodyFields: ReadonlySet<string> = new Set([
  'content-encoding',
  'content-language',
  'content-length',
  'content-location',
  'content-range',
  'content-type',
  'etag',
  'last-modified',
]);
