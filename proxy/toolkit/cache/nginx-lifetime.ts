// How long nginx would cache a response, as far as its headers decide. Caches that stand in for one of nginx use this as
// their upper limit, because applications rely on these headers to keep a page out of that cache.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export const nginxCacheHeaders = [
  'Cache-Control',
  'Expires',
  'X-Accel-Buffering',
  'X-Accel-Expires',
  'X-Accel-Redirect',
] as const;
type Name = (typeof nginxCacheHeaders)[number];

/** In milliseconds, and 0 if nginx does not store the response. Null if no header in `obeyed` states a lifetime. */
export function nginxLifetime(headers: HeaderList, obeyed: readonly Name[], wallClock: number): number | null {
  const valueOf = (name: Name): string | undefined =>
    obeyed.includes(name) && headers.has(name.toLowerCase()) ? headers.joined(name.toLowerCase()) : undefined;
  const control = valueOf('Cache-Control') ?? '';
  if (/no-store|no-cache|private/i.test(control) || valueOf('X-Accel-Redirect') !== undefined) return 0;
  if (valueOf('X-Accel-Buffering')?.toLowerCase() === 'no') return 0;
  const [, age] = /s-maxage=(\d*)/i.exec(control) ?? /max-age=(\d*)/i.exec(control) ?? [];
  const seconds = valueOf('X-Accel-Expires') ?? age;
  const expires = valueOf('Expires');
  let lifetime: number;
  // `@` precedes a time in seconds since 1970.
  if (seconds?.startsWith('@') === true) lifetime = Number(seconds.slice(1)) * 1000 - wallClock;
  else if (seconds !== undefined) lifetime = Number(seconds) * 1000;
  else if (expires !== undefined) lifetime = Date.parse(expires) - wallClock;
  else return null;
  // An invalid time gives NaN.
  return lifetime > 0 ? lifetime : 0;
}
