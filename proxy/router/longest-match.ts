// Index entries for owners that route by longest match, as Kubernetes defines it for Ingress. Prefixes match whole
// segments: `/a` matches `/a` and `/a/b`, but not `/ab`. A trailing slash only adds to the length of a prefix. An exact
// path wins over an equal prefix. The compiler has already removed duplicate paths.

interface Placeable {
  readonly exact: string;
  readonly prefix: string;
}

export interface PathPlace {
  readonly text: string;
  /** Whether the entry goes into the prefix trie. Otherwise the path must match exactly. */
  readonly inside: boolean;
  /** Smaller is better. */
  readonly order: number;
}

/** No request can have a longer path, because its head would be too large. */
const maxLength = 2 ** 16;

const ranks = { exact: 0, prefix: 1, withoutSlash: 2, none: 3 } as const;

export function placesOf({ exact, prefix }: Placeable): readonly PathPlace[] {
  const places: PathPlace[] = [];
  if (exact !== '') places.push({ text: exact, inside: false, order: orderOf(exact, ranks.exact) });
  if (prefix.endsWith('/')) {
    places.push({ text: prefix, inside: true, order: orderOf(prefix, ranks.prefix) });
    const bare = prefix.slice(0, -1);
    // `/a/` also matches `/a`, unless `/a` has its own entry.
    if (bare !== '') places.push({ text: bare, inside: false, order: orderOf(bare, ranks.withoutSlash) });
  } else if (prefix !== '') {
    places.push({ text: prefix, inside: false, order: orderOf(prefix, ranks.prefix) });
    places.push({ text: `${prefix}/`, inside: true, order: orderOf(prefix, ranks.prefix) });
  }
  if (exact === '' && prefix === '') places.push({ text: '', inside: true, order: orderOf('', ranks.none) });
  return places;
}

/** A regular expression ranks like a prefix of its declared length. */
export function regexpOrder(length: number): number {
  return length === 0 ? orderOf('', ranks.none) + 1 : orderOf({ length }, ranks.prefix);
}

function orderOf(text: { readonly length: number }, kind: number): number {
  return Math.max(0, maxLength - text.length) * 4 + kind;
}
