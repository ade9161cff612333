// The places of a request that can hold an API key.

import { deleteRequestHeader } from '#proxy/protocols/exchange/copies.ts';
import { decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import { headerBytes, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import type { ConsumerAuthSpec } from './schema.ts';

export interface KeyPlace {
  /** For clients: `the header X-Api-Key`. */
  readonly title: string;
  /** The key, with one character for each byte. `` if there is none, and null if there are several. */
  read(request: PipelineRequest, ctx: RequestContext): string | null;
  remove(request: PipelineRequest, ctx: RequestContext): void;
}

export function keyPlaceOf({ header, scheme, query, cookie = '' }: ConsumerAuthSpec['keyFrom'][number]): KeyPlace {
  if (header !== undefined) return inHeader(header, scheme);
  return query === undefined ? inCookie(cookie) : inQuery(query);
}

function inHeader(name: string, scheme: string | undefined): KeyPlace {
  const lower = name.toLowerCase();
  const schemes = [...(lower === 'authorization' ? ['bearer'] : []), ...(scheme === undefined ? [] : [scheme])];
  // The filter's schema allows only word characters and hyphens in a scheme.
  const prefix = schemes.length === 0 ? null : new RegExp(`^(?:${schemes.join('|')}) +`, 'i');
  return {
    title: `the header ${name}`,
    read({ headers }) {
      const at = headers.indexOf(lower);
      if (at === -1) return '';
      if (headers.indexOf(lower, at + 1) !== -1) return null;
      const value = headers.values[at] ?? '';
      return prefix === null ? value : value.replace(prefix, '');
    },
    remove: ({ headers }) => deleteRequestHeader(headers, lower),
  };
}

const queryPairs = (target: string): string[] => rawQueryOf(target).slice(1).split('&');
const cookiePairs = ({ headers }: PipelineRequest): string[] => headers.getAll('cookie').join('; ').split(';');

function inQuery(name: string): KeyPlace {
  const isKey = (pair: string): boolean => decodeEscapes(pair.split('=', 1)[0] ?? '') === name;
  const without = (target: string): string => {
    const query = queryPairs(target)
      .filter((pair) => !isKey(pair))
      .join('&');
    return query === '' ? rawPathOf(target) : `${rawPathOf(target)}?${query}`;
  };
  const keyIn = (pair: string): string => headerBytes(decodeEscapes(pair.slice(pair.indexOf('=') + 1)));
  return {
    title: `the query parameter ${name}`,
    read({ target }, ctx) {
      const [pair, second] = queryPairs(target).filter(isKey);
      if (pair === undefined) return ctx.sideEffects?.removedQueryKeys.get(name) ?? '';
      // Wrong keys stay out of the log too: most are a typo away from a right one.
      ctx.loggedTarget = without(ctx.loggedTarget);
      return second === undefined ? keyIn(pair) : null;
    },
    remove(request, ctx) {
      const [pair, second] = ctx.sideEffects === null ? [] : queryPairs(request.target).filter(isKey);
      if (pair !== undefined && second === undefined) ctx.sideEffects?.removedQueryKeys.set(name, keyIn(pair));
      request.target = without(request.target);
      ctx.sentTarget = without(ctx.sentTarget);
    },
  };
}

function inCookie(name: string): KeyPlace {
  const isKey = (pair: string): boolean => pair.split('=', 1)[0]?.trim() === name;
  return {
    title: `the cookie ${name}`,
    read: (request) => (cookiePairs(request).filter(isKey).length > 1 ? null : cookieOf(request.headers, name)),
    remove(request) {
      const others = cookiePairs(request)
        .filter((pair) => !isKey(pair))
        .join(';')
        .trim();
      if (others === '') request.headers.delete('cookie');
      else request.headers.set('Cookie', others);
    },
  };
}
