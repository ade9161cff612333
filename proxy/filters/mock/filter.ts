// Mock: the first matching rule responds in place of a server, after its delay. Responses are prepared when the filter
// is built.

import { keepHeader } from '#proxy/protocols/exchange/copies.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import { type FilterScope, type PipelineRequest, type RequestContext, defineFilter } from '#proxy/pipeline/filter.ts';
import { afterDelay } from '#proxy/pipeline/later.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { headerPairs } from '#proxy/toolkit/fields/header-edit.ts';
import { matchPath } from '#proxy/toolkit/fields/path-match.ts';
import { type StringTest, compileStringMatcher } from '#proxy/toolkit/fields/string-matcher.ts';
import { setDefaultContentType } from '#proxy/toolkit/fields/text-type.ts';
import { type MockSpec, mockSchema } from './schema.ts';

export const mock = defineFilter({
  schema: mockSchema,
  create(spec, scope) {
    const rules = spec.rules.map((rule) => compileRule(rule, scope));
    const ruleOf = (path: string, request: PipelineRequest | null) => rules.find((rule) => fits(rule, path, request));
    return {
      handle(ctx) {
        const { request } = ctx;
        const rule = request === null ? ruleOf('', null) : matchPath(ctx, request, ruleOf);
        if (rule === undefined) return '';
        return rule.delay > 0
          ? afterDelay(ctx, scope, { ms: rule.delay, resume: () => answer(ctx, rule) })
          : answer(ctx, rule);
      },
    };
  },
});

interface Rule {
  /** Both `` = any path. */
  readonly path: string;
  readonly pathPrefix: string;
  readonly headers: readonly { readonly lowerName: string; readonly test: StringTest }[];
  readonly matchAllHeaders: boolean;
  readonly code: number;
  readonly answerHeaders: HeaderList;
  readonly body: Buffer;
  readonly delay: number;
}

function compileRule(rule: MockSpec['rules'][number], scope: FilterScope): Rule {
  const { match } = rule;
  const answerHeaders = HeaderList.of(...headerPairs(rule.headers));
  const body = scope.bytes(rule.body);
  setDefaultContentType(answerHeaders, body);
  return {
    path: match.path ?? '',
    pathPrefix: match.pathPrefix ?? '',
    headers: Object.entries(match.headers).map(([name, matcher]) => ({
      lowerName: name.toLowerCase(),
      test: compileStringMatcher(matcher),
    })),
    matchAllHeaders: match.matchAllHeaders,
    code: rule.code,
    answerHeaders,
    body,
    delay: rule.delay === undefined ? 0 : durationMs(rule.delay),
  };
}

function fits(rule: Rule, path: string, request: PipelineRequest | null): boolean {
  const anyPath = rule.path === '' && rule.pathPrefix === '';
  const pathFits =
    anyPath || (rule.path !== '' && path === rule.path) || (rule.pathPrefix !== '' && path.startsWith(rule.pathPrefix));
  return pathFits && headersFit(rule, request);
}

function headersFit(rule: Rule, request: PipelineRequest | null): boolean {
  const { headers, matchAllHeaders } = rule;
  if (headers.length === 0) return true;
  for (const { lowerName, test } of headers) {
    if (rule.code >= 400 && request !== null) keepHeader(request.headers, lowerName);
    if (test(request?.headers.get(lowerName) ?? '') !== matchAllHeaders) return !matchAllHeaders;
  }
  return matchAllHeaders;
}

function answer(ctx: RequestContext, rule: Rule): 'mocked' {
  answerWith(ctx, rule.code, rule.body, rule.answerHeaders.clone());
  return 'mocked';
}
