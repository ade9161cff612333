// Decides whether a request matches a candidate or mirror pool: by headers and URLs, or by a hashed or random share.
// The hash is the same as in Easegress, so clients stay in their group after a migration.

import type { FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { fnv1 } from '#proxy/common/primitives/fnv.ts';
import { matchPath } from '#proxy/toolkit/fields/path-match.ts';
import { compileStringMatcher, type StringTest } from '#proxy/toolkit/fields/string-matcher.ts';
import type { RequestMatcher } from './pool-schema.ts';

export type RequestTest = (request: PipelineRequest, ctx: RequestContext) => boolean;

export function compileRequestMatcher(matcher: RequestMatcher, scope: Pick<FilterScope, 'random'>): RequestTest {
  const { policy, permil = 0 } = matcher;
  switch (policy) {
    case 'ipHash':
      return (_request, ctx) => fnv1(ctx.realIp) % 1000 < permil;
    case 'headerHash': {
      const name = (matcher.headerHashKey ?? '').toLowerCase();
      return (request) => {
        const key = request.headers.get(name) ?? '';
        // Requests without a key would all have one hash and move at once, so they only move when the share is complete.
        return key === '' ? permil === 1000 : fnv1(key) % 1000 < permil;
      };
    }
    case 'random':
      return () => scope.random() * 1000 < permil;
    case '':
    case 'general':
      return compileGeneral(matcher);
    default:
      return policy satisfies never;
  }
}

interface HeaderTest {
  readonly name: string;
  readonly test: StringTest;
  /** Matches when the header is absent. */
  readonly empty: boolean;
}

function compileGeneral(matcher: RequestMatcher): RequestTest {
  const headers = Object.entries(matcher.headers).map(([name, value]): HeaderTest => ({
    name: name.toLowerCase(),
    test: compileStringMatcher(value),
    empty: value.empty,
  }));
  const all = matcher.matchAllHeaders;
  const urls = matcher.urls.map(({ methods, url }) => ({
    methods: methods as readonly string[],
    test: compileStringMatcher(url),
  }));
  const urlsFit = (path: string, { method }: PipelineRequest): boolean => {
    for (const { methods, test } of urls) {
      if ((methods.length === 0 || methods.includes(method)) && test(path)) return true;
    }
    return false;
  };
  return (request, ctx) => {
    if (headers.length > 0 && !headersFit(headers, all, request)) return false;
    return urls.length === 0 || matchPath(ctx, request, urlsFit);
  };
}

function headersFit(headers: readonly HeaderTest[], all: boolean, request: PipelineRequest): boolean {
  for (const header of headers) if (headerFits(header, request) !== all) return !all;
  return all;
}

/** A match on any line of the header is enough. */
function headerFits({ name, test, empty }: HeaderTest, { headers }: PipelineRequest): boolean {
  let at = headers.indexOf(name);
  if (at === -1) return empty;
  for (; at !== -1; at = headers.indexOf(name, at + 1)) if (test(headers.values[at] as string)) return true;
  return false;
}
