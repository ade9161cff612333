import { expect, it } from 'vitest';
import { readProxySettings } from '#proxy/settings.ts';
import { proxyTracingOf } from './settings.ts';

const read = (...argv: string[]) => proxyTracingOf(readProxySettings(argv, {}), 'p');
const endpoint = '--tracing-endpoint=https://collector.test';

it('traces nothing without an endpoint', () => {
  expect(read().tracesAll).toBe(false);
  expect(read(endpoint).tracesAll).toBe(true);
  expect(read(endpoint, '--tracing-routes=selected').tracesAll).toBe(false);
});

it('reads headers as vendors print them', () => {
  const { collectors } = read(endpoint, '--tracing-headers=Authorization=Basic%20YQ==, x-team=a\n');
  expect(collectors?.[0]?.headers).toEqual({ authorization: 'Basic YQ==', 'x-team': 'a' });
});

it.each([
  ['--tracing-endpoint=collector:4317', /^--tracing-endpoint: expected a URL/],
  ['--tracing-endpoint=https://a:canary@collector.test', /^(?!.*canary)--tracing-endpoint/],
  ['--tracing-headers=a=b,Bearer canary', /^--tracing-headers: entry 2 is invalid; expected name=value$/],
  ['--tracing-headers=a=canary%0Ab', /^--tracing-headers: entry 1 cannot be sent as a header$/],
  ['--tracing-sample-rate=10', /"10" is invalid; expected a fraction from 0 to 1/],
])('refuses %s', (flag, message) => {
  expect(() => read(endpoint, flag)).toThrow(message);
});
