// Rows about caching, against a pool with `memoryCache: {}`.

import { setTimeout as sleep } from 'node:timers/promises';
import { answerBody, answered, answerField, originGot, all } from '../expectations.ts';
import { valuesOf } from '../messages.ts';
import type { Case, Expectation, Row } from '../row.ts';
import { get, message, ok } from './requests.ts';

/** Sends the requests in sequence. The origin must get one request for each of `answers`. */
function asked(requests: readonly string[], answers: readonly string[], heads: readonly number[] = []): Case {
  let count = 0;
  return {
    client: async (client) => {
      for (const [index, request] of requests.entries()) {
        await client.send(request);
        await client.answered(index + 1);
      }
    },
    origin: (side) => void side.send(answers[count++] ?? ''),
    answers: requests.length,
    heads,
    expect: [originGot(answers.length)],
  };
}

const sized = (body: string, ...fields: readonly string[]): string =>
  ok([`Content-Length: ${body.length}`, ...fields], body);

export const caching: readonly Row[] = [
  {
    row: 147,
    id: 'age-sum',
    source: '9111 5.1',
    cases: (draw) => {
      const request = get(`/cached${draw.path()}`);
      const client: Case['client'] = async (side) => {
        await side.send(request);
        await side.answered(1);
        await sleep(1100);
        await side.send(request);
      };
      const aged: Expectation = ({ client: { text } }) =>
        /^Age: (1[1-9]|[2-9]\d)\r$/m.test(text) ? '' : `Age has not grown: ${text}`;
      const one = asked([request, request], [sized('first', 'Cache-Control: max-age=600', 'Age: 10')]);
      return [{ ...one, client, expect: [...one.expect, aged] }];
    },
  },
  {
    row: 148,
    id: 'no-store-private',
    source: '9111 5.2',
    cases: (draw) =>
      ['Cache-Control: private, max-age=60', 'Cache-Control: no-store', 'Cache-Control: max-age=60'].map((field) => {
        const path = `/cached${draw.path()}`;
        const client = [get(path, 'Authorization: Bearer one'), get(path, 'Authorization: Bearer two')];
        const one = asked(client, [sized('first', field), sized('second', field)]);
        return { ...one, name: field, expect: [...one.expect, answerBody('second', 1)] };
      }),
  },
  {
    row: 149,
    id: 'vary-star',
    source: '9111 4.1',
    cases: (draw) => {
      const path = `/cached${draw.path()}`;
      const fields = ['Vary: *', 'Cache-Control: max-age=60'];
      const one = asked([get(path), get(path)], [sized('first', ...fields), sized('second', ...fields)]);
      return [{ ...one, expect: [...one.expect, answerBody('second', 1)] }];
    },
  },
  {
    row: 150,
    id: 'cache-key',
    source: '9111 4',
    cases: (draw) => {
      return ['x-forwarded-host', 'x-host'].map((name): Case => {
        const path = `/cached${draw.path()}`;
        return {
          ...asked([get(path, `${name}: ${draw.word()}.evil.test`), get(path)], []),
          name,
          origin: (side, request) =>
            void side.send(sized(valuesOf(request.fields, name)[0] ?? 'a.test', 'Cache-Control: max-age=60')),
          expect: [answerBody('a.test', 1)],
        };
      });
    },
  },
  {
    row: 151,
    id: 'range-cache',
    source: '9111 3.3',
    cases: (draw) => {
      const path = `/cached${draw.path()}`;
      const part = message(
        'HTTP/1.1 206 Partial Content',
        ['Content-Range: bytes 0-1/8', 'Content-Length: 2', 'Cache-Control: max-age=60'],
        'ab',
      );
      const one = asked([get(path, 'Range: bytes=0-1'), get(path)], [part, sized('abcdefgh')]);
      return [{ ...one, expect: [all(...one.expect, answered(206, 200), answerBody('abcdefgh', 1))] }];
    },
  },
  {
    row: 152,
    id: 'head-updates',
    source: '9111 4.3.5',
    cases: (draw) => {
      const path = `/cached${draw.path()}`;
      const old = sized('old', 'ETag: "1"', 'Cache-Control: max-age=60');
      const head = ok(['Content-Length: 3', 'ETag: "2"', 'Cache-Control: max-age=60']);
      const one = asked(
        [get(path), message(`HEAD ${path} HTTP/1.1`, ['Host: a.test', 'Cache-Control: no-cache']), get(path)],
        [old, head, sized('new', 'ETag: "2"')],
        [1],
      );
      return [{ ...one, expect: [...one.expect, answerBody('new', 2), answerField('etag', ['"2"'], 2)] }];
    },
  },
  {
    row: 153,
    id: 'stale-if-error',
    source: '5861',
    cases: (draw) => {
      const path = `/cached${draw.path()}`;
      const one = asked(
        [get(path), get(path), get(path, 'Cache-Control: only-if-cached')],
        [
          sized('old', 'Cache-Control: max-age=1, stale-if-error=600', 'Age: 10'),
          message('HTTP/1.1 503 Service Unavailable', ['Content-Length: 0']),
        ],
      );
      return [{ ...one, expect: [...one.expect, answered(200, 200, 504), answerBody('old', 1)] }];
    },
  },
];
