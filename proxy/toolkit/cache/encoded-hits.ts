// Keeps the compressed form of cache hits, so that a data thread compresses a popular page once per coding. A hit is
// recognized by its Body object. A filter that changes the body replaces that object, so its output is never kept.

import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { RecordedBody } from './recorded-body.ts';
import type { Entry } from './store/records.ts';
import type { CacheStore } from './store/store.ts';
import { canSend, storedBody } from './stored-body.ts';

const hits = new WeakMap<Body, { readonly store: CacheStore; readonly entry: Entry }>();

/** `body` must be the whole body of `entry`. */
export function noteHit(body: Body, store: CacheStore, entry: Entry): void {
  hits.set(body, { store, entry });
}

/** Returns the result of `encode` for `source`, reusing an earlier result for the same stored response. */
export function encodeOnce(source: Body, coding: string, encode: () => Body): Body {
  const hit = hits.get(source);
  if (hit === undefined) return encode();
  const { store, entry } = hit;
  const kept = store.encoded(entry, coding);
  if (kept !== null && canSend(kept)) {
    source.cancel(null);
    return storedBody(kept);
  }
  const encoded = encode();
  const recording: RecordedBody = new RecordedBody(encoded, store.maxRecordBytes, {
    abandoned: () => recording.giveUp(),
    recorded: (outcome) => {
      if (typeof outcome !== 'string') store.putEncoded(entry, coding, outcome);
    },
  });
  encoded.start(recording);
  return recording;
}
