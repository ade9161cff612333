import { randomUUID } from 'node:crypto';
import type { Input } from './testing-types.ts';

/** A test's request, with the headers that every request has in the gateway. */
export function requestOf(input: Input, init: RequestInit): Request {
  // `new URL` would take a path that begins with two slashes for a host.
  const isPath = typeof input === 'string' && input.startsWith('/');
  const request = new Request(isPath ? `http://localhost${input}` : input, init);
  if (!request.headers.has('host')) request.headers.set('host', new URL(request.url).host);
  if (!request.headers.has('x-request-id')) request.headers.set('x-request-id', randomUUID());
  return request;
}
