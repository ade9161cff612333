// ErrorPages: replaces the body of error responses. The filter does nothing in the flow. Instead, the request path
// calls renderError() with the final response, so that pages also cover the refusals of earlier filters and the
// gateway's own errors.

import { mediaTypeOf } from '#proxy/common/primitives/media-type.ts';
import { replaceResponseBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { defineFilter, type FailedRequest, type FilterScope, type PipelineResponse } from '#proxy/pipeline/filter.ts';
import { matchContentTypes } from '#proxy/toolkit/compression/content-types.ts';
import { addVary } from '#proxy/toolkit/fields/vary.ts';
import { PageService, type RenderedPage } from './page-service.ts';
import { compilePageText, type PageText } from './page-text.ts';
import { errorPagesSchema, type PageSpec, rangeOf } from './schema.ts';

interface Page extends Pick<PageSpec, 'from' | 'contentType'> {
  readonly ranges: readonly (readonly [first: number, last: number])[];
  readonly text: PageText | null;
  readonly service: PageService | null;
}

export const errorPages = defineFilter({
  schema: errorPagesSchema,
  create(spec, scope) {
    const pages = spec.pages.map((page, index) => compilePage(page, index, scope));
    const isExcluded = matchContentTypes(spec.excludedContentTypes);
    return {
      handle: () => '',
      renderError(request, response, done) {
        const type = response.headers.get('content-type') ?? '';
        if (type !== '' && isExcluded(type)) return false;
        const matching = pages.filter((page) => matches(page, response));
        const page = preferred(matching, request);
        if (page === undefined) return false;
        const finish = (fetched: RenderedPage | null): void => {
          const { text, contentType } = page;
          const rendered = fetched ?? (text && { data: text(request, response.status), contentType });
          if (rendered !== null) {
            setPage(response, rendered);
            scope.count('page');
          }
          if (matching.length > 1 || fetched !== null) addVary(response.headers, 'Accept');
          if (fetched !== null) addVary(response.headers, 'Accept-Language');
          done();
        };
        if (page.service === null) finish(null);
        else page.service.fetch(request, response.status, finish);
        return true;
      },
    };
  },
});

function compilePage(spec: PageSpec, index: number, scope: FilterScope): Page {
  const { codes, from, body, contentType, service, path = '/' } = spec;
  return {
    ranges: codes.map(rangeOf).filter((range) => range !== null),
    from,
    contentType,
    text: body === undefined ? null : compilePageText(scope.bytes(body), contentType),
    service: service === undefined ? null : new PageService(scope.upstream(`pages[${index}]`), path, scope),
  };
}

function matches({ ranges, from }: Page, { status, upstream }: PipelineResponse): boolean {
  if (from !== 'any' && from !== (upstream === undefined ? 'gateway' : 'backend')) return false;
  return ranges.some(([first, last]) => first <= status && status <= last);
}

/**
 * Returns the page whose type comes first in `Accept`, or else the first page. Quality values are ignored, because
 * clients list their preferred types first.
 */
function preferred(pages: readonly Page[], { headers }: FailedRequest): Page | undefined {
  for (const accepted of pages.length < 2 ? [] : (headers.get('accept') ?? '').split(',', maxAcceptedTypes)) {
    const page = pages.find(({ contentType }) => mediaTypeOf(contentType) === mediaTypeOf(accepted));
    if (page !== undefined) return page;
  }
  return pages[0];
}

const maxAcceptedTypes = 16;

/** Headers such as `WWW-Authenticate`, `Retry-After` and those of CORS stay, because they belong to the status. */
function setPage(response: PipelineResponse, { data, contentType }: RenderedPage): void {
  const { headers } = response;
  const range = headers.get('content-range') ?? '';
  replaceResponseBody(response, data);
  // In a 416 response, Content-Range gives the client the length of the resource (RFC 9110 15.5.17).
  if (response.status === 416 && range !== '') headers.set('Content-Range', range);
  for (const name of ['content-disposition', 'content-language', 'content-location']) headers.delete(name);
  dropUpstreamSecurityPolicies(response);
  headers.set('Content-Type', contentType);
  // A plain-text page can contain text from the request, so a browser must not guess that the page is HTML.
  headers.set('X-Content-Type-Options', 'nosniff');
}

/**
 * A backend writes its Content-Security-Policy for its own body. Express, for example, sends `default-src 'none'` with errors,
 * which would block the styles and images of the page. Policies that filters have added still apply.
 */
function dropUpstreamSecurityPolicies({ headers, upstreamSecurityPolicies = [] }: PipelineResponse): void {
  const kept = headers.getAll('content-security-policy').filter((policy) => !upstreamSecurityPolicies.includes(policy));
  headers.delete('content-security-policy');
  for (const policy of kept) headers.append('Content-Security-Policy', policy);
}
