// Header fields that describe the bytes of a body and become wrong when a filter changes them.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

/** RFC 9530 and its predecessor; RFC 1864. Also sent as trailers. */
export const digestFields: readonly string[] = ['content-digest', 'repr-digest', 'digest', 'content-md5'];

/** What to do with ETag and Last-Modified. */
export type Validators = 'weaken' | 'drop';

/** Also removes digests from the list of announced trailers. */
export function dropLengthAndDigests(headers: HeaderList): void {
  headers.delete('content-length');
  for (const name of digestFields) headers.delete(name);
  if (!headers.has('trailer')) return;
  const announced = headers.getAll('trailer').flatMap((value) => value.split(',').map((name) => name.trim()));
  const left = announced.filter((name) => name !== '' && !digestFields.includes(name.toLowerCase()));
  if (left.length === 0) headers.delete('trailer');
  else headers.set('Trailer', left.join(', '));
}

/**
 * `weaken`: for content that is equivalent but not byte for byte the same, such as compressed (RFC 9110 8.8.1). `drop`: for
 * content that can change without the origin knowing.
 */
export function adjustValidators(headers: HeaderList, validators: Validators): void {
  const etag = headers.get('etag');
  if (validators === 'drop') {
    headers.delete('etag');
    headers.delete('last-modified');
  } else if (etag?.startsWith('"') === true) {
    headers.set('ETag', `W/${etag}`);
  }
}

/** Whether the client has the weak form of the response's strong ETag, which it got with a changed body. */
export function hasChangedCopy(headers: HeaderList, requestHeaders: HeaderList): boolean {
  const etag = headers.get('etag');
  return etag?.startsWith('"') === true && requestHeaders.getAll('if-none-match').join(',').includes(`W/${etag}`);
}

/** Removes digests and ETag, which describe the original bytes. */
export function validTrailers(trailers: HeaderList | null): HeaderList | null {
  if (trailers === null || !staleTrailers.some((name) => trailers.has(name))) return trailers;
  const rest = trailers.clone();
  for (const name of staleTrailers) rest.delete(name);
  return rest;
}

const staleTrailers = ['etag', ...digestFields];
