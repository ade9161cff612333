import { expect, it } from 'vitest';
import type { StepNotice } from '#proxy/common/contract/reports/steps.ts';
import { stepLines } from './step-lines.ts';

const client = { line: 'GET /me', headers: [['Cookie', 'theme=dark; sid=canary-of-cookie']], body: '' } as const;

function linesOf(notice: Partial<StepNotice>): string[] {
  const usual = { workflow: {}, client, pipeline: 'me', step: 'step users (namespace user)', sourcedHeaders: [] };
  const outcome = { request: null, response: null, result: '', error: '', durationMs: 2.6 };
  return stepLines({ ...usual, ...outcome, ...notice }, (text) => text.replaceAll('canary-of-secret', '***'));
}

it('prints the request and the response, without routine headers or control characters', () => {
  const request = { line: 'POST /users?page=2', headers: [['X-Forwarded-For', '::1']], body: '{"id":7}' } as const;
  const response = { line: '409', headers: [['Retry-After', '1']], body: '{\n  "a": "\x1b[2J"\n}' } as const;
  expect(linesOf({ request, response, result: 'refused' })).toEqual([
    'GET /me: me: step users (namespace user): refused in 3 ms',
    '  > POST /users?page=2',
    '  > {"id":7}',
    '  < 409',
    '  < Retry-After: 1',
    '  < { "a": "\\u001b[2J" }',
  ]);
});

it('hides credentials, also where a server echoes them or a later step passes them on', () => {
  const workflow = {};
  const headers = [
    ['Authorization', 'Bearer canary-of-header'],
    ['X-Bank', 'canary-of-file'],
  ] as const;
  const request = { line: 'POST /login?api_key=canary-of-query', headers, body: '{"password":"canary of body"}' };
  const echoed = ['header', 'file', 'query', 'cookie', 'secret'].map((place) => `canary-of-${place}`).join(' ');
  const body = JSON.stringify({ echoed, data: request.body, access_token: 'canary/token', id: 'eyJcanary.b.c' });
  const text = [
    ...linesOf({ workflow, request, sourcedHeaders: ['X-Bank'], response: { line: '200', headers: [], body } }),
    ...linesOf({ workflow, request: { line: 'GET /sessions/canary%2Ftoken', headers: [], body: '' } }),
  ].join('\n');
  expect(text).not.toContain('canary');
  expect(text).toContain('> GET /sessions/***');
});

it('hides a credential that a step has escaped in a parameter with a harmless name', () => {
  const request = { line: 'GET /find?q=canary%21%28of%29', headers: [['X-Api-Key', 'canary!(of)']], body: '' } as const;
  expect(linesOf({ request })).toContain('  > GET /find?q=***');
});

it('hides credentials in the objects of a list, and lists of credentials', () => {
  const body = '{"users":[{"id":7,"password":"canary-1"},{"pins":[1],"apiKeys":["canary-2"]}],"token":"canary-3"}';
  expect(linesOf({ response: { line: '200', headers: [], body } }).at(-1)).toBe(
    '  < {"users":[{"id":7,"password":"***"},{"pins":[1],"apiKeys":"***"}],"token":"***"}',
  );
});

it('cuts a long body after it has hidden the credentials', () => {
  const body = `${'x'.repeat(1985)}canary-of-cookie${'y'.repeat(1_000_000)}`;
  const line = linesOf({ response: { line: '200', headers: [], body } }).at(-1) ?? '';
  expect([line.length, line.includes('canary')]).toEqual([2001, false]);
});
