import { expect, it } from 'vitest';
import { z } from 'zod';
import { list, map, text } from '../schema/fields.ts';
import { serversIn } from './server-text.ts';

it('finds the servers that a value names, wherever they appear', () => {
  const server = text('A server.').meta({ server: true });
  const schema = z.strictObject({
    url: server.optional(),
    title: text('A title.'),
    several: list(z.strictObject({ host: server }), 8, 'Some.').default([]),
    byName: map(server, 8, 'More.').default({}),
    one: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('a'), at: server }),
      z.strictObject({ kind: z.literal('b'), at: text('No server.') }),
    ]),
  });
  const value = {
    url: 'https://Login.example:8443/keys',
    title: 'https://no.example',
    several: [
      { host: '' },
      { host: 'Ldap.example' },
      1,
      { host: 'kafka:9092' },
      { host: '[fd00::2]:9092' },
      { host: 'fd00::3' },
    ],
    byName: { x: 'http://[fd00::1]:80' },
    one: { kind: 'a', at: '10.0.0.1' },
  };
  expect(serversIn(schema, value)).toEqual([
    { path: ['url'], host: 'login.example' },
    { path: ['several', 1, 'host'], host: 'ldap.example' },
    { path: ['several', 3, 'host'], host: 'kafka' },
    { path: ['several', 4, 'host'], host: 'fd00::2' },
    { path: ['several', 5, 'host'], host: 'fd00::3' },
    { path: ['byName', 'x'], host: 'fd00::1' },
    { path: ['one', 'at'], host: '10.0.0.1' },
  ]);
  expect(serversIn(schema, { one: { kind: 'b', at: 'x.example' } })).toEqual([]);
});
