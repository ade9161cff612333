// The cases that run against each origin. A case returns an empty string, or what is wrong.

import { createHash } from 'node:crypto';
import type { Asker, Received } from './asker.ts';
import { fileText } from './origins.ts';

type Case = (asker: Asker) => Promise<string>;
export type Cases = Readonly<Record<string, Case>>;

const long = 'upload '.repeat(200_000);
const many = Array.from({ length: 100 }, (_, index) => index);

/** Describes the first difference. */
function differs(received: Received, wanted: Partial<Pick<Received, 'status' | 'text' | 'reset'>>): string {
  for (const [name, value] of Object.entries(wanted)) {
    const got = received[name as keyof typeof wanted];
    if (got !== value)
      return `${name} is ${String(got).slice(0, 60)}, status ${received.status}, reset ${received.reset}`;
  }
  return '';
}

function factsOf({ text }: Received): Readonly<Record<string, unknown>> {
  return JSON.parse(text) as Record<string, unknown>;
}

/** Fields of the Go origin's description of the request. */
async function facts(asked: Promise<Received>, wanted: Readonly<Record<string, unknown>>): Promise<string> {
  const received = await asked;
  if (received.status !== 200) return differs(received, { status: 200 });
  const got = factsOf(received);
  const wrong = Object.entries(wanted).filter(([name, value]) => JSON.stringify(got[name]) !== JSON.stringify(value));
  return wrong.length === 0 ? '' : `${wrong.map(([name]) => `${name}=${JSON.stringify(got[name])}`).join(' ')}`;
}

const download: Case = async (asker) => differs(await asker.ask({ path: '/file' }), { status: 200, text: fileText });

export const nghttpdCases: Cases = {
  'a file of 5 MiB': download,
  'a trailer': async (asker) => {
    const { trailers } = await asker.ask({ path: '/file' });
    return trailers['x-end'] === 'of nghttpd' ? '' : `trailers ${JSON.stringify(trailers)}`;
  },
  'an answer without a body': async (asker) => differs(await asker.ask({ path: '/empty' }), { status: 200, text: '' }),
  HEAD: async (asker) => {
    const received = await asker.ask({ path: '/file', method: 'HEAD' });
    return differs(received, { status: 200, text: '', reset: 0 });
  },
  'no such file': async (asker) => differs(await asker.ask({ path: '/none' }), { status: 404 }),
  'an upload of 1.4 MB that comes back': async (asker) =>
    differs(await asker.ask({ path: '/', method: 'POST', body: long }), { status: 200, text: long }),
  'an upload with a trailer': async (asker) =>
    differs(await asker.ask({ path: '/', method: 'POST', body: 'x', trailers: { 'x-sum': '1' } }), {
      status: 200,
      text: 'x',
    }),
  'a hundred at a time': async (asker) => {
    const bodies = many.map((index) => `body ${index}`);
    const received = await Promise.all(bodies.map((body) => asker.ask({ path: '/', method: 'POST', body })));
    return received.map((each, index) => differs(each, { status: 200, text: bodies[index] ?? '' })).find(Boolean) ?? '';
  },
  'one that is cancelled beside one that is not': async (asker) => {
    const [whole] = await Promise.all([download(asker), asker.cancel('/file'), asker.cancel('/file')]);
    return whole === '' ? download(asker) : whole;
  },
};

/** Go drops trailers that were not announced. */
const announced = { trailer: 'x-sum' };

export const goCases: Cases = {
  'what the origin sees': (asker) =>
    facts(asker.ask({ path: '/facts?a=b', headers: { cookie: ['a=1', 'b=2'] as unknown as string } }), {
      proto: 'HTTP/2.0',
      method: 'GET',
      path: '/facts?a=b',
      te: 'trailers',
      via: '2.0 easegress',
      cookie: ['a=1; b=2'],
      length: 0,
    }),
  'a body of declared length': (asker) =>
    facts(asker.ask({ path: '/facts', method: 'POST', headers: { 'content-length': '5' }, body: 'hello' }), {
      length: 5,
      size: 5,
    }),
  'a body of any length, with a trailer': (asker) =>
    facts(asker.ask({ path: '/facts', method: 'POST', headers: announced, body: long, trailers: { 'x-sum': 'all' } }), {
      length: -1,
      size: long.length,
      trailer: 'all',
    }),
  'an upload that comes back, with its sum as a trailer': async (asker) => {
    const received = await asker.ask({ path: '/echo', method: 'POST', body: long });
    const sum = createHash('sha256').update(long, 'latin1').digest('hex');
    return differs(received, { status: 200, text: long }) || (received.trailers['x-sum'] === sum ? '' : 'another sum');
  },
  '16 MiB': async (asker) => {
    const { status, text } = await asker.ask({ path: `/big?size=${16 << 20}` });
    return status === 200 && text.length === 16 << 20 ? '' : `status ${status}, ${text.length} bytes`;
  },
  'early hints': async (asker) => {
    const received = await asker.ask({ path: '/early' });
    return received.interim.join() === '103'
      ? differs(received, { status: 200, text: 'late' })
      : `interim ${received.interim.join()}`;
  },
  'an origin that aborts its answer': async (asker) => {
    const broken = await asker.ask({ path: '/abort' });
    if (broken.status !== 503) return differs(broken, { status: 503 });
    return differs(await asker.ask({ path: '/big?size=16' }), { status: 200 });
  },
  'a hundred at a time, while every tenth makes the origin leave': async (asker) => {
    const received = await Promise.all(
      many.map((index) => asker.ask({ path: index % 10 === 0 ? '/leave' : '/facts' })),
    );
    return received.map((each) => differs(each, { status: 200, reset: 0 })).find(Boolean) ?? '';
  },
  'HEAD and 404': async (asker) => {
    const head = await asker.ask({ path: '/big?size=16', method: 'HEAD' });
    return differs(head, { status: 200, text: '' }) || differs(await asker.ask({ path: '/none' }), { status: 404 });
  },
};
