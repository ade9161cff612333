import { expect, it } from 'vitest';
import { AcmeError } from './client.ts';
import { classifyFailure, limitScope, OrderRefusedError } from './failures.ts';

const problem = (type: string, status: number, detail = '') => new AcmeError({ type, detail }, status);
const placed = { url: 'https://ca.test/order' };

it.each([
  ['a connection error', 'keeps', new Error('reset'), placed],
  ['the error page of a firewall', 'keeps', problem('', 403), {}],
  ['many bad nonces', 'keeps', problem('badNonce', 400), {}],
  ['a lagging CA replica without the order', 'keeps', problem('malformed', 404), placed],
  ['a lagging CA replica without the authorization', 'keeps', problem('orderNotReady', 403), placed],
  ['an error on an open challenge', 'keeps', problem('connection', 0), placed],
  ['the eighth 404 in a row', 'ends', problem('malformed', 404), { ...placed, denials: 7 }],
  ['an error after the expiry', 'ends', problem('serverInternal', 500), { ...placed, expiresAt: 0 }],
  ['a refusal to place it', 'ends', problem('malformed', 400), {}],
  ['a refused key', 'ends', problem('badCSR', 400), placed],
  ['an order that the CA declares invalid', 'ends', new OrderRefusedError({}), placed],
])('%s %s the order', (_, expected, error, more) => {
  const { order } = classifyFailure(error, { version: 1, name: 'a.test', order: { issuer: '', key: '', ...more } }, 1);
  expect(order === undefined ? 'ends' : 'keeps').toBe(expected);
});

it.each([
  ['too many new orders (300) from this account in the last 3h0m0s', 'account'],
  ['too many certificates (5) already issued for this exact set of identifiers', 'name'],
  ['the quota for shop.test is used up', 'name'],
  ['slow down', 'unknown'],
])('the limit "%s" has the scope %s', (detail, scope) => {
  expect(limitScope(problem('rateLimited', 429, detail), 'www.shop.test')).toBe(scope);
});
