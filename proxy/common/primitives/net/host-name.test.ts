import { expect, it } from 'vitest';
import { hostName } from './host-name.ts';

it.each([
  ['a.test', 'a.test'],
  ['Www.A.Test', 'www.a.test'],
  ['a.test.', 'a.test'],
  ['a.test:8080', 'a.test'],
  ['A.test.:80', 'a.test'],
  ['[::1]:80', '[::1]'],
  ['::1', '::1'],
  ['', ''],
  ['*', '*'],
  ['*.a.test', '*.a.test'],
  ['www.a.*', 'www.a.*'],
  ['*a.test', '*a.test'],
  ['bücher.test', 'xn--bcher-kva.test'],
  ['BÜCHER.test.', 'xn--bcher-kva.test'],
  ['bu\u0308cher.test', 'xn--bcher-kva.test'],
  ['XN--BCHER-KVA.test', 'xn--bcher-kva.test'],
  ['例え。テスト', 'xn--r8jz45g.xn--zckzah'],
  ['*.bücher.test', '*.xn--bcher-kva.test'],
  ['www.bücher.*', 'www.xn--bcher-kva.*'],
  ['*ücher.test', ''],
  ['büch*', ''],
  ['bü\u0001cher.test', ''],
])('normalizes %j to %j', (text, expected) => {
  expect(hostName(text)).toBe(expected);
});
