// Answers a scrape in the format and encoding that it asks for. The page is streamed, so a large page or a slow scraper
// holds only a few slices in memory.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { constants, createGzip } from 'node:zlib';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { negotiate } from '#proxy/common/primitives/net/negotiate.ts';
import { contentTypes, type Format } from './exposition.ts';
import type { Metrics } from './metrics.ts';
import { TextBytes } from './text-bytes.ts';

/** For this long, a scrape pauses after each slice, so that it takes only part of a core from the data threads. */
const pacedMs = 500;

/** Rejects if the page cannot be made. If a part was already sent, the response is aborted, so that the scrape fails. */
export async function sendMetrics(request: IncomingMessage, response: ServerResponse, metrics: Metrics): Promise<void> {
  const format = formatOf(request.headers.accept ?? '');
  const isCompressed = acceptsGzip(request);
  const slices = metrics.slices(format);
  // A failure in the first slice can still be answered with 500.
  const first = await slices.next();
  response.writeHead(200, {
    'content-type': contentTypes[format],
    vary: 'accept, accept-encoding',
    ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
  });
  if (request.method === 'HEAD') return void response.end();
  async function* page(): AsyncGenerator<string> {
    const hurryAt = performance.now() + pacedMs;
    if (first.done !== true) yield first.value;
    for await (const text of slices) {
      yield text;
      if (performance.now() < hurryAt) await sleep(1);
    }
  }
  try {
    await (isCompressed ? sendCompressed(page(), response) : pipeline(page, response));
  } catch (error) {
    const hasScraperLeft = codeOf(error) === 'ERR_STREAM_PREMATURE_CLOSE';
    if (!hasScraperLeft) throw error;
  }
}

export function acceptsGzip({ headers }: IncomingMessage): boolean {
  return negotiate(headers['accept-encoding'] ?? '', ['gzip']).length > 0;
}

/** All slices share one buffer. With a new buffer for each, a large page would trigger a major collection. */
async function sendCompressed(page: AsyncIterable<string>, response: ServerResponse): Promise<void> {
  const gzip = createGzip({ level: constants.Z_BEST_SPEED });
  const sent = pipeline(gzip, response);
  const fill = async (): Promise<void> => {
    const slice = new TextBytes(0);
    for await (const text of page) {
      slice.length = 0;
      slice.utf8(text);
      await Promise.race([sent, new Promise((resolve) => gzip.write(slice.bytes.subarray(0, slice.length), resolve))]);
    }
    gzip.end();
  };
  try {
    await Promise.all([sent, fill()]);
  } finally {
    gzip.destroy();
  }
}

/** Chooses OpenMetrics only if the scraper names it and weights it at least as high as plain text. */
function formatOf(accept: string): Format {
  const open = qualityOf(accept, /^application\/openmetrics-text(?!.*;version="?[2-9])/);
  return open > 0 && open >= qualityOf(accept, /^text\/plain/) ? 'openmetrics' : 'prometheus';
}

/** The highest weight among the matching members of a list (RFC 9110 12.4.2); 0 if none matches. */
function qualityOf(list: string, wanted: RegExp): number {
  let best = 0;
  for (const member of list.toLowerCase().replaceAll(/\s/g, '').split(',', 32)) {
    const [value = '', weight = '1'] = member.split(';q=');
    if (wanted.test(value)) best = Math.max(best, Number.parseFloat(weight) || 0);
  }
  return best;
}
