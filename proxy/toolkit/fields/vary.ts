// The Vary header, which tells caches which request headers a response depends on (RFC 9110 12.5.5).

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export function addVary(headers: HeaderList, name: string): void {
  if (!headers.has('vary')) {
    headers.append('Vary', name);
    return;
  }
  const listed = headers.getAll('vary').join(',').toLowerCase().split(',');
  const lower = name.toLowerCase();
  if (!listed.some((one) => one.trim() === lower || one.trim() === '*')) headers.append('Vary', name);
}
