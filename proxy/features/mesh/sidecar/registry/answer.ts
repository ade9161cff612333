// Shared code for the Eureka, Consul and Nacos emulations. The mesh knows its instances without registrations, so a
// registration only indicates whether the application is in service (../registration.ts).

import { isMapping } from '#proxy/common/primitives/mapping.ts';

export interface Question {
  readonly method: string;
  /** Has no empty segments, and therefore no trailing slash. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly accept: string;
  readonly body: string;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export const notKnownYet = 'The sidecar has not received its services from the operator yet.';

export function json(value: unknown, headers: Answer['headers'] = {}): Answer {
  return { status: 200, headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(value) };
}

export function text(status: number, body = ''): Answer {
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' };
  return { status, headers: body === '' ? {} : headers, body };
}

/** Not 404, which a client of Consul's key-value store would mistake for an empty configuration. */
export function notEmulated({ method, path }: Question): Answer {
  return text(
    501,
    `The sidecar only emulates the service discovery of Eureka, Consul and Nacos, not ${method} ${path}.`,
  );
}

/** The string at a path in a JSON document, or ``. Keys are case-insensitive, as in Consul. */
export function textIn(document: string, ...path: string[]): string {
  let value: unknown;
  try {
    value = JSON.parse(document);
  } catch {
    return '';
  }
  for (const step of path) {
    value = isMapping(value) ? Object.entries(value).find(([key]) => key.toLowerCase() === step)?.[1] : undefined;
  }
  return typeof value === 'string' ? value : '';
}

export function instanceId(service: string): string {
  return `ins-${service}-01`;
}
