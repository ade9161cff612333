/** The milliseconds that a `Retry-After` header asks for, in seconds or as a date (RFC 9110 10.2.3). Null if it is invalid. */
export function retryAfterMs(header: string | undefined, wallNow: number): number | null {
  if (header === undefined || header === '') return null;
  const ms = header.includes(' ') ? Date.parse(header) - wallNow : Number(header) * 1000;
  return Number.isFinite(ms) ? Math.max(0, ms) : null;
}
