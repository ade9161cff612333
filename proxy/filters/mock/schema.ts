// Fields of the Mock filter, which returns fixed responses.

import { z } from 'zod';
import { type Direction, weakerIf } from '#proxy/common/contract/access.ts';
import { listOf, type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { flag, list, map, statusCode, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { literalPath, literalText, literalBody } from '#proxy/common/primitives/schema/syntax.ts';
import { firstMatchWins, type Requests } from '#proxy/toolkit/fields/first-match-schema.ts';
import { headerMap } from '#proxy/toolkit/fields/header-schema.ts';
import { stringMatcherSchema } from '#proxy/toolkit/fields/string-matcher-schema.ts';

const matchSchema = z
  .strictObject({
    path: text('Matches exactly this path.', 4096)
      .optional()
      .meta(literalPath({ prefix: 'pathPrefix', isExact: true })),
    pathPrefix: text('Matches paths that start with this text.', 4096)
      .optional()
      .meta(literalPath({ prefix: 'pathPrefix' })),
    headers: map(
      stringMatcherSchema,
      64,
      'Conditions on request headers, by name. One match is enough unless `matchAllHeaders` is set.',
    ).default({}),
    matchAllHeaders: flag('Requires all conditions in `headers` to match.').default(false),
  })
  .meta({ description: 'Requests that the rule answers; empty matches all.' });

const useBuilder = 'respond with a ResponseBuilder, or with a Rewriter for variables';

export const mockRuleSchema = z.strictObject({
  match: matchSchema.default({ headers: {}, matchAllHeaders: false }),
  code: statusCode('Status code of the response.', 200),
  headers: headerMap('Headers of the response.').default({}).meta(literalText(useBuilder)),
  body: sourced(text('Body of the response.', 1_048_576)).default('').meta(literalBody(useBuilder)),
  delay: durationField('Delay before the response.').optional(),
});

const spec = z.strictObject({
  rules: list(mockRuleSchema, 1000, 'Rules, tried in order; the first match answers.')
    .default([])
    .meta(firstMatchWins(mockedRequests, 'put the narrower rule first')),
});

export const mockSchema = defineFilterSchema({
  kind: 'Mock',
  description: 'Returns fixed responses, selected by path and headers.',
  spec,
  results: ['mocked'],
  answers: ['mocked'],
  role: 'responder',
  placement: ({ rules }) => ({ replacesResponse: rules.some(({ code }) => code >= 400) }),
  refusals: ({ rules }) => rules.filter(refuses),
  refusedPaths: ({ rules }) =>
    rules.filter(refuses).map(({ match }) => ({ exact: match.path, prefix: match.pathPrefix })),
  neverPasses: ({ rules }) =>
    rules.some(({ match }) => !match.path && !match.pathPrefix && Object.keys(match.headers).length === 0),
  access: { rules: refusingRules },
  guesses: { directresponse: '', requesttermination: '' },
  status: 'stable',
  untrusted: 'yes',
});

export type MockSpec = z.infer<typeof spec>;

type Rule = z.infer<typeof mockRuleSchema>;

/**
 * Whether the rule denies access. A 404 only counts if it hides certain paths; for all paths, it is a default backend.
 */
function refuses({ code, match }: Rule): boolean {
  return code === 401 || code === 403 || (code === 404 && Boolean(match.path || match.pathPrefix));
}

/** For `easegress diff`: a change is weaker unless each old denying rule is covered by a new one. */
function refusingRules(before: unknown, after: unknown): Direction {
  // The schema has accepted both values. The rules of a filter that is added or removed are undefined on one side.
  const matchesOf = (rules: unknown) => (listOf(rules) as Rule[]).filter(refuses).map(({ match }) => match);
  return weakerIf(matchesOf(before).some((old) => !matchesOf(after).some((now) => covers(now, old))));
}

function covers(wide: Rule['match'], narrow: Rule['match']): boolean {
  const hasSameHeaders = sameValue(wide.headers, narrow.headers) && wide.matchAllHeaders === narrow.matchAllHeaders;
  if (Object.keys(wide.headers).length > 0 && !hasSameHeaders) return false;
  const prefixOf = ({ path, pathPrefix }: Rule['match']): string => pathPrefix || (path ? '' : '/');
  const isBelow = (path = ''): boolean => path === '' || (prefixOf(wide) !== '' && path.startsWith(prefixOf(wide)));
  return isBelow(prefixOf(narrow)) && (narrow.path === wide.path || isBelow(narrow.path));
}

function mockedRequests({ match }: Mapping): Requests {
  const { path, pathPrefix, headers } = mappingOf(match);
  return {
    exact: path,
    prefix: pathPrefix || (path ? '' : '/'),
    isNarrowed: Object.keys(mappingOf(headers)).length > 0,
  };
}
