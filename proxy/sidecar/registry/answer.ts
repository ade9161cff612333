// What the emulations of Eureka, Consul and Nacos share. They never read a request body: the mesh knows its instances
// without them, so registrations and heartbeats are acknowledged and change nothing.

export interface Question {
  readonly method: string;
  /** Without empty segments, so without a trailing slash. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly accept: string;
  /** Aborts when the client has gone. */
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

/** Not 404, which a client of Consul's key-value store would take for an empty configuration. */
export function notEmulated({ method, path }: Question): Answer {
  return text(
    501,
    `The sidecar only emulates the service discovery of Eureka, Consul and Nacos, not ${method} ${path}.`,
  );
}

export function instanceId(service: string): string {
  return `ins-${service}-01`;
}
