// Compares two responses, ignoring the parts that always differ. Bodies and cookie values are never shown.

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Result } from './send.ts';

export interface Difference {
  /** `status`, `body`, `certificate`, `header NAME`, `cookie NAME` and the like. */
  readonly what: string;
  /** Null if the response has no such part. */
  readonly old: string | null;
  readonly new: string | null;
}

/** These headers describe the connection, the time or the gateway. */
const alwaysDifferent: ReadonlySet<string> = new Set([
  'age',
  'connection',
  'content-length',
  'date',
  'expires',
  'keep-alive',
  'proxy-status',
  'server',
  'transfer-encoding',
  'via',
  'x-request-id',
]);
/** Each gateway has its own pages for errors and redirects. */
const ofOwnPage: ReadonlySet<string> = new Set(['body', 'header content-type']);

export function differences(old: Result, now: Result, ignoredHeaders: readonly string[]): Difference[] {
  const [before, after] = [partsOf(old, ignoredHeaders), partsOf(now, ignoredHeaders)];
  // If the status differs, everything else does too.
  const names =
    before.get('status') === after.get('status') ? new Set([...before.keys(), ...after.keys()]) : ['status'];
  const ownPage =
    'body' in old &&
    old.status >= 300 &&
    /<center>nginx|^default backend - 404|^$/.test(old.body.toString('latin1', 0, 1024));
  return [...names]
    .map((what) => ({ what, old: before.get(what) ?? null, new: after.get(what) ?? null }))
    .filter((one) => one.old !== one.new && !(ownPage && ofOwnPage.has(one.what)));
}

/** Omits what also differs between two responses of the old gateway, such as a page with a timestamp. */
export function lastingDifferences(
  [first, second]: readonly [Result, Result],
  now: Result,
  ignoredHeaders: readonly string[],
): Difference[] {
  const varying = new Set(differences(first, second, ignoredHeaders).map(({ what }) => what));
  if (varying.has('status'))
    return differences(statusOf(second) === statusOf(now) ? second : first, now, ignoredHeaders);
  // A body that varies still has about the same size.
  if ('body' in first && 'body' in now && Math.abs(first.body.length - now.body.length) > 32 + first.body.length / 4)
    varying.delete('body');
  return differences(first, now, ignoredHeaders).filter((one) => !varying.has(one.what) || one.new === null);
}

export function statusOf(result: Result): string {
  return 'failure' in result ? `no answer (${result.failure})` : String(result.status);
}

function partsOf(result: Result, ignoredHeaders: readonly string[]): ReadonlyMap<string, string | undefined> {
  const parts = new Map<string, string | undefined>([['status', statusOf(result)]]);
  if ('failure' in result) return parts;
  for (const [name, values = []] of Object.entries(result.headers)) {
    if (alwaysDifferent.has(name) || ignoredHeaders.includes(name)) continue;
    if (name === 'set-cookie') for (const cookie of values) parts.set(...cookiePart(cookie));
    else if (name === 'location') {
      // A sign-in URL has a new `state` each time, which must not mask a different destination.
      const [place, query] = values.join(', ').split(/\?(.*)/);
      parts.set('header location', place).set('query of location', query);
    } else parts.set(`header ${name}`, values.join(', '));
  }
  const { body, unfinished, certificate } = result;
  const digest = sha256(body).toString('hex', 0, 6);
  return parts
    .set('certificate', certificate)
    .set('body', `${body.length} bytes, ${unfinished ? 'unfinished' : `hash ${digest}`}`);
}

function cookiePart(cookie: string): [string, string] {
  const [pair = '', ...attributes] = cookie.split(';').map((piece) => piece.trim());
  const lasting = attributes.map((one) =>
    one.replace(/^[^=]+/, (name) => name.toLowerCase()).replace(/^expires=.*/, 'expires'),
  );
  return [`cookie ${pair.slice(0, Math.max(0, pair.indexOf('=')))}`, ['set', ...lasting.toSorted()].join('; ')];
}
