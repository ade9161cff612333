// The responses for customers who are not admitted: a page for a browser's GET, and JSON for every other request. The
// page has no text from the request, and no script. Its header `Refresh` reloads it.

import { answerWith } from '#proxy/pipeline/answers.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { asksForHtml } from '#proxy/toolkit/credentials/refusal-page.ts';

/** Templates read this as `.data.waitingRoom`, and it is the JSON body. */
export interface Notice {
  readonly state: keyof typeof texts;
  /** 0 if the customer has no position yet. */
  readonly position: number;
  /** In seconds. 0 if asking again is pointless. */
  readonly retryAfter: number;
}

const texts = {
  joining: ['Joining the queue', 'You will get your place in a moment. This needs cookies, so please allow them.'],
  early: ['Not open yet', 'At the opening, everybody who is waiting gets a random place in the queue.'],
  waiting: ['You are in the queue', 'You will be let in when it is your turn.'],
  full: ['The queue is full', 'You will join the queue as soon as it has room.'],
  unavailable: ['Please wait', 'Nobody can be let in at the moment. If you have a place in the queue, you keep it.'],
  soldOut: ['Sold out', 'All places have been taken.'],
} as const;

const style =
  ':root{color-scheme:light dark}body{font:1.125rem/1.5 system-ui,sans-serif;margin:0}' +
  'main{max-width:32rem;margin:15vh auto 0;padding:0 1.25rem}h1{line-height:1.2}strong{font-size:1.5em}';

export function respond(ctx: RequestContext, request: PipelineRequest, notice: Notice, cookie: string | null): void {
  const isPage = request.method === 'GET' && asksForHtml(request);
  const headers = new HeaderList();
  headers.append('Content-Type', isPage ? 'text/html; charset=utf-8' : 'application/json');
  answerWith(ctx, notice.state === 'soldOut' ? 409 : 429, isPage ? page(notice) : JSON.stringify(notice), headers);
  ctx.data['waitingRoom'] = notice;
  // A shop's own page, which a later filter builds, needs the same headers.
  ctx.onResponse(({ headers: final }) => {
    final.set('Cache-Control', 'no-store');
    final.delete('cdn-cache-control');
    if (cookie !== null) final.append('Set-Cookie', cookie);
    if (notice.retryAfter === 0) return;
    final.set('Retry-After', String(notice.retryAfter));
    if (isPage) final.set('Refresh', String(notice.retryAfter));
  });
}

function page({ state, position, retryAfter }: Notice): string {
  const [title, text] = texts[state];
  const place = position === 0 ? '' : `<p>Your position is <strong>${position}</strong>.</p>`;
  const advice = retryAfter === 0 ? '' : '<p>Keep this page open. It refreshes by itself.</p>';
  return `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${title}</title><link rel="icon" href="data:,"><style>${style}</style>
<main><h1>${title}</h1>${place}<p>${text}</p>${advice}</main></html>
`;
}
