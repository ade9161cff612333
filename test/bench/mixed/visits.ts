// The traffic of the row `mixed`. It is invented, and seeded so that every gateway gets the same requests.

import { randomOf } from '#test/support/random.ts';
import type { Site } from './sites.ts';

/** One connection of a browser (HTTP/2) or of a program (HTTP/1.1). */
export interface Visit {
  readonly site: Site;
  readonly protocol: 'h2' | 'http/1.1';
  readonly address: string;
  readonly resumesTls: boolean;
  /** The requests of one step are sent at once. */
  readonly steps: readonly (readonly Call[])[];
}

export interface Call {
  /** Its query tells the origin how to respond. */
  readonly path: string;
  readonly headers: Headers;
  /** A request with a body is a POST. */
  readonly bodyBytes: number;
  readonly expected: { readonly status: number; readonly size: number };
}

type Headers = Readonly<Record<string, string>>;

const kinds = {
  page: { folder: '/products', medianBytes: 14_000, maxWaitMs: 30, accept: 'text/html,*/*;q=0.8', use: 'document' },
  file: { folder: '/assets', medianBytes: 9000, maxWaitMs: 3, accept: '*/*', use: 'script' },
  api: { folder: '/api/v1/orders', medianBytes: 1200, maxWaitMs: 30, accept: 'application/json', use: 'empty' },
};
type Kind = keyof typeof kinds;

const random = randomOf(1);
const between = (least: number, most: number): number => least + Math.floor(random() * (most - least + 1));
const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);
const oneOf = <T>(...values: [T, ...T[]]): T => values[between(0, values.length - 1)] ?? values[0];
const token = (length: number): string => times(length, () => between(0, 35).toString(36)).join('');

/** A site's share of the visits falls with its place in the list, by Zipf's law. */
export function makeVisits(sites: readonly Site[], count: number): Visit[] {
  return times(count, () => {
    const site = sites[Math.floor(2 * (1 + sites.length / 2) ** random()) - 2];
    if (site === undefined) throw new Error('there is no site to visit');
    const client = { site, address: `127.9.${between(0, 249)}.${between(1, 250)}`, resumesTls: random() < 0.5 };
    return random() < 0.7
      ? { ...client, protocol: 'h2', steps: browserSteps(site) }
      : { ...client, protocol: 'http/1.1', steps: programSteps(site) };
  });
}

function browserSteps(site: Site): Call[][] {
  const version = between(140, 150);
  const cookie = times(between(0, 7), () => `${token(6)}=${token(oneOf(20, 30, 60, 300))}`).join('; ');
  const headers = {
    'user-agent': `Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/${version}.0.0.0`,
    'accept-encoding': 'gzip, deflate, br, zstd',
    'accept-language': oneOf('en-US,en;q=0.9', 'fr,en;q=0.7'),
    'sec-fetch-site': 'same-origin',
    referer: `https://${site.host}/products/${token(9)}`,
    ...(random() < 0.7 && { 'sec-ch-ua': `"Chromium";v="${version}"`, 'sec-ch-ua-platform': '"Linux"' }),
    ...(cookie !== '' && { cookie }),
  };
  const step = (kind: Kind, count: number): Call[] =>
    times(count, () => makeCall(site, kind, { ...headers, 'sec-fetch-dest': kinds[kind].use }));
  return times(between(1, 4), () => [
    step('page', 1),
    step('file', between(2, 12)),
    ...times(between(1, 5), () => step('api', between(1, 2))),
  ]).flat();
}

function programSteps(site: Site): Call[][] {
  const headers = {
    'User-Agent': oneOf('okhttp/5.1.0', 'python-requests/2.33', 'Go-http-client/1.1'),
    'Accept-Encoding': 'gzip',
    Authorization: `Bearer ${token(oneOf(40, 700))}`,
    [`X-${site.team}-Client`]: token(8),
  };
  return times(oneOf(1, 5, 30, 80), () => [makeCall(site, 'api', headers)]);
}

function makeCall({ host }: Site, kind: Kind, clientHeaders: Headers): Call {
  const { folder, medianBytes, maxWaitMs, accept } = kinds[kind];
  const status = random() < 0.03 ? 404 : random() < 0.27 ? { page: 200, file: 304, api: 201 }[kind] : 200;
  const size = status === 304 ? 0 : sizeAround(status === 404 ? 500 : medianBytes, 200_000);
  const bodyBytes = status === 201 ? sizeAround(600, 15_000) : 0;
  const framing = kind !== 'file' && random() < 0.4 ? 'chunked' : 'sized';
  const headers = {
    ...clientHeaders,
    accept,
    ...(status === 304 && { 'if-none-match': `"${token(16)}"` }),
    ...(bodyBytes > 0 && { 'content-type': accept, 'content-length': String(bodyBytes), origin: `https://${host}` }),
  };
  const reply = [kind, status, size, framing, between(0, maxWaitMs)].join('-');
  return { path: `${folder}/${token(10)}?reply=${reply}`, headers, bodyBytes, expected: { status, size } };
}

/** Log-normal, so that a few bodies are far larger than most. */
function sizeAround(median: number, most: number): number {
  const normal = Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
  return Math.round(Math.min(most, Math.max(200, median * Math.exp(1.3 * normal))));
}
