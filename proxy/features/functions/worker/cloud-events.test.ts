import { describe, expect, it } from 'vitest';
import { isWanted, modeOf, readEvents, writeBinary, type CloudEvent } from './cloud-events.ts';

const required = { specversion: '1.0', id: '1', source: '/s', type: 'a.b' };
const binary = Object.fromEntries(Object.entries(required).map(([name, value]) => [`ce-${name}`, value]));
const structured = { 'content-type': 'application/cloudevents+json' };

function read(fields: Record<string, string>, body: string | Uint8Array = ''): CloudEvent | undefined {
  const headers = new Headers(fields);
  return readEvents(modeOf(headers), headers, new Uint8Array(Buffer.from(body)))[0];
}

describe('a CloudEvent', () => {
  it.each([
    ['"a \\"b\\""', 'a "b"'],
    ['100%2525', '100%25'],
    ['50% off', '50% off'],
    ['%e2%82%ac', '€'],
  ])('has the header value %s as %s', (value, subject) => {
    expect(read({ ...binary, 'ce-subject': value })).toEqual({ ...required, subject });
  });

  it('has its data as JSON, text or bytes, in either mode', () => {
    const latin = new Uint8Array([0xe9]);
    expect(read({ ...binary, 'content-type': 'application/x+json' }, '\uFEFF[1]')?.data).toEqual([1]);
    expect(read({ ...binary, 'content-type': 'text/plain; charset=ISO-8859-1' }, latin)?.data).toBe('é');
    expect(read(binary, latin)?.data).toEqual(latin);
    expect(read(structured, JSON.stringify({ ...required, time: null, data_base64: '6Q==' }))).toEqual({
      ...required,
      data: latin,
    });
  });

  it.each([
    [{ ...binary, 'ce-subject': '%C0%A0' }, '', 'the header ce-subject is not UTF-8'],
    [{ ...binary, 'ce-specversion': '0.3' }, '', 'must have the specversion 1.0'],
    [{ ...binary, 'content-type': 'application/json' }, '{', 'the data is not JSON'],
    [{ ...binary, 'content-type': 'application/cloudevents+avro' }, '', 'not a CloudEvent'],
    [structured, '[]', 'must be a JSON object'],
    [structured, JSON.stringify({ ...required, data: 1, data_base64: 'AA==' }), 'either data'],
    [
      { 'content-type': 'application/cloudevents-batch+json' },
      JSON.stringify([required, {}]),
      'event 1 of the batch needs',
    ],
  ])('is refused with %j and %s', (fields, body, message) => {
    expect(() => read(fields, body)).toThrow(message);
  });

  it('is written with encoded headers', async () => {
    const response = writeBinary({ ...required, subject: 'a "é" 5%', datacontenttype: 'text/plain', data: 'hi' });
    expect(response.headers.get('ce-subject')).toBe('a%20%22%C3%A9%22%205%25');
    expect([response.headers.get('content-type'), await response.text()]).toEqual(['text/plain', 'hi']);
  });

  it.each([
    [[{ path: '', filters: [{ type: 'a.*', source: '/s' }] }], true],
    [[{ path: '', filters: [{ type: 'a.*', source: '/t' }] }], false],
    [[{ path: '', filters: [{ type: 'a' }, { ID: '1' }] }], true],
    [[{ path: '', filters: [{ subject: '*' }] }], false],
    [[{ path: '/other', filters: [] }], false],
  ] as [{ path: string; filters: Record<string, string>[] }[], boolean][])(
    'matches the triggers %j: %s',
    (triggers, wanted) => {
      expect(isWanted(required, '/', triggers)).toBe(wanted);
    },
  );
});
