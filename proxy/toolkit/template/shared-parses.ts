// Lets filters that follow each other share the parse of a body. A parse can be fifty times as large as its body and is
// charged to no client, so only a few are kept, and only until the event loop's next turn.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

interface Parse {
  readonly parser: unknown;
  readonly headers: HeaderList;
  readonly body: Buffer;
  /** The headers that say how the body is decoded. A filter may change them. */
  readonly format: string;
  readonly value: unknown;
}

const maxParses = 4;
/** Parsing a shorter body again is cheaper than keeping the result. */
const minBytes = 1024;

let parses: Parse[] = [];
let isSharing = false;

/** `render` must not keep parsed values, except by changing a map. Steps keep them while they wait, so they do not share. */
export function sharingParses<T>(render: () => T): T {
  isSharing = true;
  try {
    return render();
  } finally {
    isSharing = false;
  }
}

export function sharedParse({ parser, headers, body }: Omit<Parse, 'format' | 'value'>, parse: () => unknown): unknown {
  if (!isSharing || body.length < minBytes) return parse();
  const format = `${headers.get('content-encoding')} ${headers.get('content-type')}`;
  const known = parses.find((one) => one.body === body && one.headers === headers && one.parser === parser);
  if (known?.format === format) return known.value;
  const value = parse();
  if (parses.length === 0) setImmediate(forgetParses).unref();
  parses = [{ parser, headers, body, format, value }, ...parses].slice(0, maxParses);
  return value;
}

/** Call it before a template changes a map, so that no later template sees the change. */
export function forgetParses(): void {
  if (parses.length > 0) parses = [];
}
