import type { HeaderList } from './headers.ts';

/** Shared caches obey these fields instead of Cache-Control. */
const sharedCacheFields = ['cdn-cache-control', 'surrogate-control'];

export function forbidStoring(headers: HeaderList): void {
  headers.set('Cache-Control', 'no-store');
  for (const name of sharedCacheFields) headers.delete(name);
}

/** Lets only the client's own cache store the response. */
export function forbidSharing(headers: HeaderList): void {
  const directives = headers.joined('cache-control').match(/(?:"[^"]*"|[^\s,"])+/g) ?? [];
  const kept = directives.filter((directive) => !/^(?:public|private|s-maxage)(?:=|$)/i.test(directive));
  headers.set('Cache-Control', (kept.includes('no-store') ? kept : ['private', ...kept]).join(', '));
  for (const name of sharedCacheFields) headers.delete(name);
}
