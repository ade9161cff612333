import type { HeaderList } from './headers.ts';

export function forbidStoring(headers: HeaderList): void {
  headers.set('Cache-Control', 'no-store');
  // Shared caches would obey these instead.
  for (const name of ['cdn-cache-control', 'surrogate-control']) headers.delete(name);
}
