// Selects a content coding by the client's Accept-Encoding (RFC 9110 12.5.3).

export type Coding = 'zstd' | 'br' | 'gzip';

/** The acceptable codings by the client's weights, then in the offered order. None ranks below `identity`. */
export function negotiate(acceptEncoding: string, offered: readonly Coding[]): Coding[] {
  const weights = new Map<string, number>();
  for (const entry of acceptEncoding.toLowerCase().split(',')) {
    const [token = '', ...parameters] = entry.split(';');
    const name = token.trim() === 'x-gzip' ? 'gzip' : token.trim();
    if (!weights.has(name)) weights.set(name, weightIn(parameters));
  }
  const weightOf = (name: string): number => weights.get(name) ?? weights.get('*') ?? 0;
  const identity = weights.get('identity') ?? 0;
  return offered
    .filter((coding) => weightOf(coding) > 0 && weightOf(coding) >= identity)
    .toSorted((a, b) => weightOf(b) - weightOf(a));
}

/** An invalid weight counts as 0, because every client can read an uncompressed response. */
function weightIn(parameters: readonly string[]): number {
  for (const parameter of parameters) {
    const [name = '', value = ''] = parameter.split('=');
    if (name.trim() === 'q') return Number(value) > 0 ? Math.min(Number(value), 1) : 0;
  }
  return 1;
}
