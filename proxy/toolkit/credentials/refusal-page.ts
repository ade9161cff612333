// The page that a person sees in the browser when a login fails or does not grant access. It has no text from the request
// or the provider except its link and the request ID. An ErrorPages filter can replace it like any other error.

import { STATUS_CODES } from 'node:http';
import { forMarkup } from '#proxy/common/primitives/text/markup.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';

export interface RefusalPage {
  /** A fixed sentence for the user. */
  readonly reason: string;
  readonly link: { readonly text: string; readonly url: string } | null;
}

/** Office, PowerShell and uptime monitors call themselves `Mozilla/` too, but name no engine, and they follow redirects. */
const browserEngine = /Gecko[)/]/;

/** Like reject(), but a page navigation also gets the page. */
export function rejectWithPage(
  ctx: RequestContext,
  error: ProxyError,
  page: RefusalPage,
  headers = new HeaderList(),
): void {
  const hasPage =
    ctx.request !== null && ctx.get(packetSlot) === null && isNavigation(ctx.request) && asksForHtml(ctx.request);
  headers.set('Cache-Control', 'no-store');
  if (hasPage) headers.set('Content-Type', 'text/html; charset=utf-8');
  answerWith(ctx, error.status, hasPage ? render(page, error.status, ctx.requestId) : '', headers);
  ctx.fail(error);
}

/** Whether the client can follow a redirect to a login page. Scripts, images and WebSockets cannot. */
export function isNavigation(request: PipelineRequest): boolean {
  const { headers } = request;
  const mode = headers.get('sec-fetch-mode');
  if (mode === 'navigate') return true;
  // A service worker that passes options to fetch() turns a navigation into `same-origin`.
  if (mode !== undefined) return mode === 'same-origin' && headers.joined('accept').startsWith('text/html');
  // Browsers send no Sec-Fetch-Mode over plain HTTP. Their navigations ask for HTML, while tools such as curl accept anything.
  const accept = headers.joined('accept');
  if (accept.includes('text/html')) return true;
  return (accept === '' || accept === '*/*') && !browserEngine.test(headers.get('user-agent') ?? '');
}

export function asksForHtml({ headers }: PipelineRequest): boolean {
  return headers.get('sec-fetch-mode') === 'navigate' || headers.joined('accept').includes('text/html');
}

function render({ reason, link }: RefusalPage, status: number, requestId: string): string {
  const title = `${status} ${STATUS_CODES[status] ?? ''}`;
  return [
    '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">',
    `<title>${title}</title><h1>${title}</h1>`,
    `<p>${reason}</p>`,
    link === null ? '' : `<p><a href="${forMarkup(link.url)}">${link.text}</a></p>`,
    requestId === '' ? '' : `<p>Request ID: <code>${forMarkup(requestId)}</code></p>`,
    '</html>\n',
  ].join('\n');
}
