// Search and paging, and other parts that several views share.

import { z } from 'zod';
import { diagnosticCodes, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import type { Coverage, Finding, Listing, ObjectRef } from '../api.ts';
import type { Rights } from '../access/viewer.ts';

const maxRows = 500;

export const listQuery = z.object({
  q: z.string().max(512).default(''),
  offset: z.coerce.number().int().min(0).default(0),
  limit: z.coerce.number().int().min(0).max(maxRows).default(100),
});
export type Page = Pick<z.infer<typeof listQuery>, 'offset' | 'limit'>;

/** The texts must be in lower case. */
export function matcher(q: string): (text: string) => boolean {
  const words = [...new Set(q.toLowerCase().match(/\S+/g))];
  return (text) => words.every((word) => text.includes(word));
}

export function pageOf<T, Row>(all: readonly T[], { offset, limit }: Page, rowOf: (one: T) => Row): Listing<Row> {
  return { total: all.length, rows: all.slice(offset, offset + limit).map(rowOf) };
}

export function findingOf({ severity, code, path, message }: Diagnostic, object?: RawObject): Finding {
  // A newer proxy can reject a unit with a code that this operator does not know.
  const { title, remedy } = Object.hasOwn(diagnosticCodes, code) ? diagnosticCodes[code] : { title: code, remedy: '' };
  const file = object === undefined ? '' : locationOf(object, path);
  return { severity, code, title, path, message, remedy, ...(file !== '' && { file }) };
}

export function distinct(objects: readonly ObjectRef[]): ObjectRef[] {
  return [...new Map(objects.map((object) => [keyOf(object), object])).values()];
}

interface Answered {
  readonly proxies: number;
  readonly missing: readonly { readonly who: string; readonly reason: string }[];
  readonly isPartial?: boolean;
}

export function coverageOf({ proxies, missing, isPartial = false }: Answered, rights: Rights): Coverage {
  const hidden = { proxy: 'a proxy', reason: 'it did not answer' };
  const silent = missing.map(({ who, reason }) => (rights.proxies ? { proxy: who, reason } : hidden));
  const partial = { proxy: 'a proxy', reason: 'its statistics leave out some requests' };
  return { answered: proxies, missing: isPartial ? [...silent, partial] : silent };
}
