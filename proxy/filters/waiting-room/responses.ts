// The responses for customers who are not admitted: a page for a browser, and JSON for every other request.
//
// A page reloads by its script, or else by the header `Refresh`. The page for a form must not reload, because that would
// lose the form. So it has a frame that asks in its place, at a URL that the room answers itself.

import { forMarkup } from '#proxy/common/primitives/text/markup.ts';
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
  /** The estimated time until the opening, or with a position until the customer's turn. */
  readonly waitSeconds?: number;
  /** In UTC, while it is in the future. */
  readonly opensAt?: string;
  readonly paused?: true;
  /** For the frame of a form: how long the admission lasts without another request. */
  readonly sessionSeconds?: number;
}

/** What the client shows. `frame` is the frame in the page for a `form`. */
export type View = 'json' | 'page' | 'form' | 'frame';

const frameParameter = 'easegress-room=turn';

const texts = {
  joining: ['Joining the queue', 'You will get your place in a moment. This needs cookies, so please allow them.'],
  early: ['Not open yet', 'At the opening, everybody who is waiting gets a random place in the queue.'],
  waiting: ['You are in the queue', 'You will be let in when it is your turn.'],
  full: ['The queue is full', 'You will join the queue as soon as it has room.'],
  unavailable: ['Please wait', 'Nobody can be let in at the moment. If you have a place in the queue, you keep it.'],
  soldOut: ['Sold out', 'All places have been taken.'],
  admitted: ['It is your turn', 'Reload this page now, and let your browser send the form again.'],
} as const;

const showLapse =
  "document.querySelector('main').innerHTML = '<h1>Your turn has passed</h1><p>Reload this page to try again.'";

const style =
  ':root{color-scheme:light dark}body{font:1.125rem/1.5 system-ui,sans-serif;margin:0}' +
  'main{max-width:32rem;margin:15vh auto 0;padding:0 1.25rem}h1{line-height:1.2}strong{font-size:1.5em}' +
  'main:has(iframe){margin-top:0}iframe{width:100%;height:24rem;border:1px solid;box-sizing:border-box}';

export function viewOf(ctx: RequestContext, request: PipelineRequest): View {
  if (isFrame(ctx)) return 'frame';
  if (!asksForHtml(request)) return 'json';
  if (request.method === 'GET') return 'page';
  // Browsers send Origin with every POST. Programs do not, although some ask for HTML by default, as Java 17 does.
  return request.method === 'POST' && request.headers.has('origin') ? 'form' : 'json';
}

export function isFrame({ sentTarget, request }: RequestContext): boolean {
  return sentTarget.endsWith(frameParameter) && request?.method === 'GET';
}

export function statusOf(state: Notice['state']): number {
  return state === 'admitted' ? 200 : state === 'soldOut' ? 409 : 429;
}

export function respond(ctx: RequestContext, view: View, notice: Notice, cookies: readonly string[]): void {
  const { state, retryAfter } = notice;
  const hasFrame = view === 'form' && state !== 'soldOut';
  const frameURL = hasFrame ? `${ownUrl(ctx)}${ctx.sentTarget.includes('?') ? '&' : '?'}${frameParameter}` : '';
  const headers = new HeaderList();
  headers.append('Content-Type', view === 'json' ? 'application/json' : 'text/html; charset=utf-8');
  const body = view === 'json' ? JSON.stringify(notice) : hasFrame ? formPage(frameURL) : page(notice);
  answerWith(ctx, statusOf(state), body, headers);
  ctx.data['waitingRoom'] = hasFrame ? { ...notice, frameURL } : notice;
  // A shop's own page, which a later filter builds, needs the same headers.
  ctx.onResponse(({ headers: final }) => {
    final.set('Cache-Control', 'no-store');
    final.delete('cdn-cache-control');
    for (const cookie of cookies) final.append('Set-Cookie', cookie);
    if (retryAfter === 0) return;
    final.set('Retry-After', String(retryAfter));
    // Without a URL, Chromium only scrolls to the page's fragment. The extra second lets a script reload first.
    if (view === 'page' || view === 'frame') final.set('Refresh', `${retryAfter + 1}; url=${ownUrl(ctx)}`);
  });
}

/** Relative, so that it cannot name another host, and holds behind a load balancer that removes a prefix. */
function ownUrl({ sentTarget }: RequestContext): string {
  const [path = ''] = sentTarget.split('?', 1);
  return `./${sentTarget.slice(path.lastIndexOf('/') + 1)}`;
}

function page({ state, position, retryAfter, waitSeconds, opensAt, paused, sessionSeconds }: Notice): string {
  const [title, text] = texts[state];
  const wait = waitSeconds === undefined ? '' : roughly(waitSeconds);
  const opening = opensAt?.replace(/T(\d\d:\d\d).*/, ' at $1 UTC');
  const lines = [
    position > 0 && `Your position is <strong>${position}</strong>.`,
    opening !== undefined && `The sale opens on ${opening}${position === 0 ? `, in ${wait}` : ''}.`,
    position > 0 && wait !== '' && `Your wait is ${wait}.`,
    paused === true && 'The sale is paused. You keep your position.',
    text,
    sessionSeconds !== undefined && `You have ${roughly(sessionSeconds)} for that.`,
    retryAfter > 0 && 'Keep this page open. It refreshes by itself.',
  ];
  const paragraphs = lines.map((line) => (line === false ? '' : `<p>${line}</p>`)).join('');
  // An admitted customer's frame must not ask again, or a forgotten tab would hold its session for ever.
  if (sessionSeconds !== undefined) return html(title, paragraphs + scriptAfter(sessionSeconds, showLapse));
  return html(title, paragraphs + (retryAfter === 0 ? '' : scriptAfter(retryAfter, 'location.reload()')));
}

function scriptAfter(seconds: number, code: string): string {
  // A longer delay would overflow, and the timer would fire at once.
  return `<script>setTimeout(() => ${code}, ${Math.min(seconds * 1000, 2 ** 31 - 1)})</script>`;
}

function formPage(frameURL: string): string {
  return html(
    'Your form has not been sent yet',
    '<p>Keep this page open. When the box below says that it is your turn, reload the page to send the form again.</p>' +
      `<iframe title="Your place in the queue" src="${forMarkup(frameURL)}"></iframe>`,
  );
}

function html(title: string, content: string): string {
  return `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${title}</title><link rel="icon" href="data:,"><style>${style}</style>
<main><h1>${title}</h1>${content}</main></html>
`;
}

function roughly(seconds: number): string {
  if (seconds < 60) return 'less than a minute';
  const [unit, length] = seconds < 5400 ? ['minute', 60] : seconds < 172_800 ? ['hour', 3600] : ['day', 86_400];
  const count = Math.round(seconds / length);
  return `about ${count} ${unit}${count === 1 ? '' : 's'}`;
}
