import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { codeOf } from '../../primitives/errors.ts';
import { isNameGone } from '../../primitives/net/resolver.ts';
import { type NameService, resolveName } from './lookup.ts';
import { readResolverConfig, type ResolverFiles } from './resolver-config.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const usual: ResolverFiles = {
  resolvConf: 'nameserver 127.0.0.1\ndomain old\nsearch a b. # c\noptions ndots:2\n',
  hosts: '10.0.0.9\tdb Alias # web\n',
  nsswitch: 'hosts:   files dns\n',
  hostname: 'machine.lan',
};

/** By name, with `6 ` in front for AAAA: an address, `silent`, `nxdomain`, or `fails late`. */
type Zone = Readonly<Record<string, string>>;

it.each<[string, string, Zone, string, Partial<ResolverFiles>?]>([
  ['search domains in order', 'web', { 'web.b': '10.0.0.1', web: '10.0.0.2' }, 'web.a web.b: 10.0.0.1'],
  ['a name with enough dots first', 'x.y.z', { 'x.y.z.a': '10.0.0.1' }, 'x.y.z x.y.z.a: 10.0.0.1'],
  ['an absolute name alone', 'web.', {}, 'web.: system'],
  ['the domain of the machine by default', 'web', {}, 'web.lan web: system', { resolvConf: '' }],
  ['no DNS for /etc/hosts', 'ALIAS', {}, ': system'],
  ['the system to order two families', 'web', { 'web.a': '10.0.0.1', '6 web.a': 'fd00::1' }, 'web.a: system'],
  [
    'the system if it has more sources',
    'web',
    { 'web.a': '10.0.0.1' },
    'web.a: system',
    { nsswitch: 'hosts: nis dns' },
  ],
  ['IPv4 if AAAA is silent', 'web', { 'web.a': '10.0.0.1', '6 web.a': 'silent' }, 'web.a: 10.0.0.1'],
  [
    'the next domain after NXDOMAIN, even if AAAA is silent',
    'web',
    { 'web.a': 'nxdomain', '6 web.a': 'silent', 'web.b': '10.0.0.1' },
    'web.a web.b: 10.0.0.1',
  ],
  [
    'no other domain if the name may have only IPv6',
    'web',
    { '6 web.a': 'silent', 'web.b': '10.0.0.1' },
    'web.a web: EAI_AGAIN',
  ],
  ['no domain after a silent one', 'web', { 'web.a': 'silent', 'web.b': '10.0.0.1' }, 'web.a web: EAI_AGAIN'],
  ['no thread for a server that fails late', 'web.', { 'web.': 'fails late' }, 'web.: EAI_AGAIN'],
])('uses %s', async (...[, name, zone, expected, files]) => {
  const asked: string[] = [];
  const answer = (key: string) =>
    new Promise<string[]>((resolve, reject) => {
      const found = zone[key];
      if (found === 'fails late') setTimeout(reject, 3000, new Error('SERVFAIL'));
      else if (found === 'nxdomain') reject(Object.assign(new Error(key), { code: 'ENOTFOUND' }));
      else if (found !== 'silent') resolve(found === undefined ? [] : [found]);
    });
  const service = {
    config: readResolverConfig({ ...usual, ...files }),
    dns: {
      resolve4: (each: string) => (asked.push(each), answer(each)),
      resolve6: (each: string) => answer(`6 ${each}`),
    },
    system: () =>
      Promise.resolve([
        { address: 'system', family: 4 },
        { address: 'fd00::1', family: 6 },
      ]),
    hasRoute: () => Promise.resolve(true),
  };
  const result = resolveName(name, [], service).then(({ addresses: [first] }) => first?.address, codeOf);
  await vi.runAllTimersAsync();
  expect(`${asked.join(' ')}: ${await result}`).toBe(expected);
});

/** `answer` returns an address or an error code. getaddrinfo finds nothing, and only the `routed` families have a route. */
function serviceOf(answer: (name: string, family: number) => string, routed = [4, 6]): NameService {
  const settle = (text: string): Promise<string[]> =>
    text.startsWith('E') ? Promise.reject(Object.assign(new Error(text), { code: text })) : Promise.resolve([text]);
  return {
    config: readResolverConfig(usual),
    dns: { resolve4: (name) => settle(answer(name, 4)), resolve6: (name) => settle(answer(name, 6)) },
    system: () => settle('ENOTFOUND').then(() => []),
    hasRoute: ({ family }) => Promise.resolve(routed.includes(family)),
  };
}

it.each([
  ['ESERVFAIL', 'fd00::1', [4, 6], 'fd00::1 10.0.0.1'],
  ['10.0.0.1', 'ETIMEOUT', [4, 6], '10.0.0.1 fd00::1'],
  ['ESERVFAIL', 'fd00::2', [4, 6], 'fd00::2'],
  ['10.0.0.2', 'ETIMEOUT', [4, 6], '10.0.0.2'],
  ['ENODATA', 'fd00::2', [4, 6], 'fd00::2'],
  ['ESERVFAIL', 'fd00::2', [4], '10.0.0.1'],
  ['10.0.0.2', 'fd00::2', [6], 'fd00::2'],
  ['10.0.0.2', 'fd00::2', [], '10.0.0.2 fd00::2'],
])('takes the answers %s and %s, with routes for IPv%j, as %s', async (...[ipv4, ipv6, routed, expected]) => {
  const service = serviceOf((_, family) => (family === 4 ? ipv4 : ipv6), routed);
  const { addresses } = await resolveName('web', ['10.0.0.1', 'fd00::1'], service);
  expect(addresses.map(({ address }) => address).join(' ')).toBe(expected);
});

it('drops the kept family when a name that had no other family gets one', async () => {
  const service = serviceOf((_, family) => (family === 4 ? '10.0.0.2' : 'ESERVFAIL'));
  expect((await resolveName('web', ['fd00::1'], service)).addresses).toEqual([{ address: '10.0.0.2', family: 4 }]);
});

it.each([
  ['ENOTFOUND', true],
  ['ENODATA', true],
  ['ESERVFAIL', false],
  ['ETIMEOUT', false],
])('with %s for one search candidate and NXDOMAIN for the others, calls the name gone: %s', async (code, isGone) => {
  const service = serviceOf((name) => (name === 'web.b' ? code : 'ENOTFOUND'));
  expect(await resolveName('web', [], service).catch(isNameGone)).toBe(isGone);
});
