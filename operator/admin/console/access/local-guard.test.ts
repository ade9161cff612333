import { expect, test } from 'vitest';
import { whyNotLocal } from './local-guard.ts';

const ask = (headers: Record<string, string>, remoteAddress = '127.0.0.1'): string | null =>
  whyNotLocal({ headers, socket: { remoteAddress } });

test.each([
  { host: 'localhost:2381' },
  { host: 'LOCALHOST' },
  { host: '[::1]:2381' },
  { host: '127.0.0.1:2381', origin: 'http://127.0.0.1:2381', 'sec-fetch-site': 'same-origin' },
])('accepts %o', (headers) => {
  expect(ask(headers as Record<string, string>)).toBeNull();
});

test.each([
  {},
  { host: 'shop.example:2381' },
  { host: '127.0.0.1.shop.example' },
  { host: '127.0.0.1:2381', origin: 'http://127.0.0.1:8080' },
  { host: '127.0.0.1:2381', origin: 'null' },
  { host: '127.0.0.1:2381', 'sec-fetch-site': 'same-site' },
])('refuses %o', (headers) => {
  expect(ask(headers as Record<string, string>)).toMatch(/^This port/);
});

test('refuses a client on another machine', () => {
  expect(ask({ host: 'localhost' }, '192.0.2.1')).toMatch(/same machine/);
});
