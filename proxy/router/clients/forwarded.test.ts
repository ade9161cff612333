import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { Draw } from '#test/conformance/http/draw.ts';
import { noTrust } from '#test/support/fixtures/routes.ts';
import { readForwarded } from './forwarded-elements.ts';
import { type Hop, writeForwarded } from './forwarded.ts';
import { statedAddress } from './real-ip.ts';

const trusted = new CidrSet(['10.0.0.0/8', 'fd00::/8']);
const client: Hop = { peer: '203.0.113.9', scheme: 'http', host: 'a.test', requestId: '' };
const proxy: Hop = { ...client, peer: '10.0.0.7' };

type Fields = readonly (readonly [name: string, value: string])[];

function written(hop: Hop, fields: Fields, networks = trusted): string[] {
  const headers = HeaderList.of(...fields);
  writeForwarded(headers, hop, networks);
  return headers.names.map((name, i) => `${name}: ${headers.values[i]}`);
}

const ofClient = [
  'X-Forwarded-For: 203.0.113.9',
  'X-Forwarded-Proto: http',
  'X-Forwarded-Host: a.test',
  'X-Forwarded-Port: 80',
  'Forwarded: for=203.0.113.9;proto=http;host=a.test',
];

describe('for an untrusted client', () => {
  it.each<[string, Fields]>([
    ['the fields are written', []],
    [
      'what it says about itself is replaced',
      [
        ['X-Forwarded-For', '1.1.1.1'],
        ['x-forwarded-for', '2.2.2.2'],
      ],
    ],
    [
      'in any case and however often',
      [
        ['FORWARDED', 'for=1.1.1.1'],
        ['x-real-IP', '1.1.1.1'],
        ['X-FORWARDED-proto', 'https'],
      ],
    ],
    [
      'also what nobody writes here',
      [
        ['X-Forwarded-Port', '443'],
        ['X-Forwarded-Prefix', '/x'],
        ['x-forwarded-ssl', 'on'],
      ],
    ],
  ])('%s', (_, fields) => {
    expect(written(client, fields)).toEqual(ofClient);
    expect(written(proxy, fields, noTrust)[0]).toBe('X-Forwarded-For: 10.0.0.7');
  });

  it.each([
    'X_Forwarded_For',
    'x-forwarded_proto',
    'X.Forwarded.Host',
    'X-Forwarded-Client_Cert',
    'X_Real_IP',
    'X_Request_Id',
  ])('%s is removed, even behind a trusted peer', (name) => {
    for (const hop of [client, proxy]) {
      const withId = { ...hop, requestId: 'id' };
      expect(
        written(withId, [
          [name, 'a'],
          ['X_Own', '1'],
          [name, 'b'],
        ]),
      ).toEqual(written(withId, [['X_Own', '1']]));
    }
  });

  it('all other fields stay, in their order', () => {
    const others: Fields = [
      ['Accept', '*/*'],
      ['X_Forwarder_For', '1'],
      ['X-Forwarded', '2'],
      ['Forwardes', '3'],
      ['Accept', 'a'],
    ];
    const [first, ...rest] = others;
    const seen = written(client, [first as Fields[number], ['X-Forwarded-Host', 'evil.test'], ...rest]);
    expect(seen).toEqual([...others.map(([name, value]) => `${name}: ${value}`), ...ofClient]);
  });
});

describe('what the gateway writes about a client', () => {
  it('needs no validation after fields that were already validated', () => {
    const headers = HeaderList.of(['Accept', '*/*']);
    headers.checked = 1;
    writeForwarded(headers, { ...client, requestId: 'abc' }, noTrust);
    expect(headers.checked).toBe(headers.length);
  });

  it('is left to be validated if the address is malformed', () => {
    const headers = new HeaderList();
    writeForwarded(headers, { ...client, peer: '1.2.3.4\r\nX: y' }, noTrust);
    expect(headers.checked).toBe(0);
  });
});

describe('for a trusted proxy', () => {
  it.each([
    [2, true],
    [1, false],
  ])('with %i of 2 fields validated, the result counts as validated: %s', (checked, isValid) => {
    const headers = HeaderList.of(['Accept', '*/*'], ['X-Forwarded-For', '8.8.8.8']);
    headers.checked = checked;
    writeForwarded(headers, { ...proxy, requestId: 'abc' }, trusted);
    expect(headers.checked).toBe(isValid ? headers.length : 1);
  });

  it.each<[string, Fields, string[]]>([
    [
      'the fields are written when there are none',
      [],
      [
        'X-Forwarded-For: 10.0.0.7',
        'X-Forwarded-Proto: http',
        'X-Forwarded-Host: a.test',
        'X-Forwarded-Port: 80',
        'Forwarded: for=10.0.0.7;proto=http;host=a.test',
      ],
    ],
    [
      'its own are added to',
      [
        ['X-Forwarded-For', '8.8.8.8'],
        ['X-Forwarded-For', '9.9.9.9'],
        ['X-Forwarded-Proto', 'https'],
        ['X-Forwarded-Host', 'b.test'],
        ['Forwarded', 'for=8.8.8.8;proto=https'],
      ],
      [
        'X-Forwarded-For: 8.8.8.8, 9.9.9.9, 10.0.0.7',
        'X-Forwarded-Proto: https',
        'X-Forwarded-Host: b.test',
        'Forwarded: for=8.8.8.8;proto=https;host=b.test, for=9.9.9.9, for=10.0.0.7',
        'X-Forwarded-Port: 443',
      ],
    ],
    [
      'who speaks the older one is put into the words of the newer',
      [['X-Forwarded-For', '8.8.8.8, 2001:db8::1, _x']],
      [
        'X-Forwarded-For: 8.8.8.8, 2001:db8::1, _x, 10.0.0.7',
        'X-Forwarded-Proto: http',
        'X-Forwarded-Host: a.test',
        'X-Forwarded-Port: 80',
        'Forwarded: for=8.8.8.8;proto=http;host=a.test, for="[2001:db8::1]", for=unknown, for=10.0.0.7',
      ],
    ],
    [
      'who speaks the newer one only is put into the words of the older',
      [['Forwarded', 'for=_hidden;host=evil.test, for="[2001:db8::1]:4711";proto=https;by=_edge;host="b.test:8443"']],
      [
        'Forwarded: for=_hidden;proto=https;host="b.test:8443", for="[2001:db8::1]:4711";by=_edge, for=10.0.0.7',
        'X-Forwarded-For: unknown, 2001:db8::1, 10.0.0.7',
        'X-Forwarded-Proto: https',
        'X-Forwarded-Host: b.test:8443',
        'X-Forwarded-Port: 8443',
      ],
    ],
    [
      'what cannot be read is replaced',
      [['Forwarded', 'for="1.2.3.4']],
      [
        'Forwarded: for=10.0.0.7;proto=http;host=a.test',
        'X-Forwarded-For: 10.0.0.7',
        'X-Forwarded-Proto: http',
        'X-Forwarded-Host: a.test',
        'X-Forwarded-Port: 80',
      ],
    ],
    [
      'ports of the chain stand in Forwarded, for servers read bare addresses in the older ones',
      [
        ['X-Forwarded-For', '203.0.113.7:17085, [2001:db8::7]:4711, [2001:db8::8]'],
        ['X-Real-Ip', '203.0.113.7:17085'],
      ],
      [
        'X-Forwarded-For: 203.0.113.7, 2001:db8::7, 2001:db8::8, 10.0.0.7',
        'X-Real-Ip: 203.0.113.7',
        'X-Forwarded-Proto: http',
        'X-Forwarded-Host: a.test',
        'X-Forwarded-Port: 80',
        'Forwarded: for="203.0.113.7:17085";proto=http;host=a.test, for="[2001:db8::7]:4711", for="[2001:db8::8]", for=10.0.0.7',
      ],
    ],
    [
      'who names the client in X-Real-Ip only is put into the words of the others',
      [['X-Real-Ip', '203.0.113.7:17085']],
      [
        'X-Real-Ip: 203.0.113.7',
        'X-Forwarded-For: 203.0.113.7, 10.0.0.7',
        'X-Forwarded-Proto: http',
        'X-Forwarded-Host: a.test',
        'X-Forwarded-Port: 80',
        'Forwarded: for="203.0.113.7:17085";proto=http;host=a.test, for=10.0.0.7',
      ],
    ],
  ])('%s', (_, fields, expected) => {
    expect(written(proxy, fields)).toEqual(expected);
  });

  it('X-Real-Ip adds nothing if it is not an address, or if there is a chain', () => {
    const chains = [
      [['X-Real-Ip', 'evil']] as const,
      [
        ['X-Real-Ip', '1.1.1.1'],
        ['X-Forwarded-For', ''],
      ] as const,
    ].map((fields) => written(proxy, fields));
    for (const fields of chains) {
      expect(fields).toContain('X-Forwarded-For: 10.0.0.7');
      expect(fields).toContain('Forwarded: for=10.0.0.7;proto=http;host=a.test');
    }
  });

  it('client input cannot break out of the quotes in Forwarded', () => {
    const seen = written(proxy, [['X-Forwarded-For', '::1%";for=1.1.1.1;x=", [::1%"]:80, 8.8.8.8']]);
    expect(seen.at(-1)).toBe('Forwarded: for="[::1]";proto=http;host=a.test, for=unknown, for=8.8.8.8, for=10.0.0.7');
  });

  it('Forwarded lists the nearest hops of an implausibly long chain', () => {
    const seen = written(proxy, [['X-Forwarded-For', `${'1.1.1.1,'.repeat(1000)}8.8.8.8`]]);
    expect(seen.at(-1)?.match(/for=/g)).toHaveLength(65);
    expect(seen.at(-1)).toContain('for=1.1.1.1, for=8.8.8.8, for=10.0.0.7');
  });
});

describe('Forwarded agrees with the X-Forwarded-* fields', () => {
  const values = {
    'X-Forwarded-For': ['8.8.8.8', '1.1.1.1, 2001:db8::1'],
    'X-Forwarded-Proto': ['http', 'HTTPS', 'https, http'],
    'X-Forwarded-Host': ['b.test', 'b.test:8443', '[::1]', 'b.test, c.test'],
    'X-Forwarded-Port': ['80', '443', '9000'],
  };
  const sent = { ...values, Forwarded: ['for=8.8.8.8;proto=https;host=c.test', 'for=6.6.6.6', 'proto=https', '"'] };

  it('whatever the peer has sent, and whatever filters set afterwards', () => {
    const draw = new Draw(74);
    const some = (choices: Record<string, string[]>): Fields =>
      Object.entries(choices).flatMap(([name, all]) => (draw.below(2) === 0 ? [] : [[name, draw.pick(all)] as const]));
    for (let round = 0; round < 2000; round++) {
      const received = HeaderList.of(...some(sent));
      writeForwarded(received, draw.pick([client, proxy]), trusted);
      const headers = received.clone();
      for (const [name, value] of some(values)) headers.set(name, value);
      const entries = (name: string): string[] => headers.joined(`x-forwarded-${name}`).toLowerCase().split(', ');
      const elements = readForwarded(headers.joined('forwarded')) ?? [];
      const origins = elements.filter(({ proto, host }) => proto + host !== '');
      const expected = new URL(`${entries('proto')[0]}://${entries('host')[0]}`);
      expected.port = entries('port')[0] ?? '';
      expect(elements.map(({ address }) => address || 'unknown')).toEqual(entries('for'));
      expect(origins).toEqual([elements[0]]);
      expect(new URL(`${origins[0]?.proto}://${origins[0]?.host}`).origin).toBe(expected.origin);
    }
  });

  it('and leaves out a value that could add a parameter', () => {
    const fields: Fields = [
      ['X-Forwarded-Proto', 'https;for=1.1.1.1'],
      ['X-Forwarded-Host', 'a";for=1.1.1.1'],
    ];
    expect(written(proxy, fields).at(-1)).toBe('Forwarded: for=10.0.0.7');
  });

  it.each([['for=_mine'], [undefined]])('unless a filter has made it %s', (own) => {
    const headers = new HeaderList();
    writeForwarded(headers, client, trusted);
    if (own === undefined) headers.delete('forwarded');
    else headers.set('Forwarded', own);
    headers.set('X-Forwarded-Proto', 'https');
    expect(headers.get('forwarded')).toBe(own);
  });
});

describe('the port is the one that the client requested', () => {
  it.each<[string, Partial<Hop>, string]>([
    ['in its Host', { host: 'a.test:8080' }, '8080'],
    ['the scheme has one', { scheme: 'https' }, '443'],
    ['an IPv6 host is none', { host: '[::1]' }, '80'],
    ['an IPv6 host with one', { host: '[::1]:81' }, '81'],
    ['what is no number is none', { host: 'a.test:x' }, '80'],
    ['none behind the colon', { host: 'a.test:' }, '80'],
    ['no host', { host: '' }, '80'],
  ])('%s', (_, change, port) => {
    expect(written({ ...client, ...change }, [])).toContain(`X-Forwarded-Port: ${port}`);
  });
});

describe('the id of a request', () => {
  const named = { ...client, requestId: 'abc-1' };
  it('replaces the id that an untrusted client sends', () => {
    expect(written(named, [['X-REQUEST-ID', 'evil']]).filter((line) => /request-id/i.test(line))).toEqual([
      'X-Request-Id: abc-1',
    ]);
  });

  it('is sent to the upstream only once, even when the peer is trusted', () => {
    const fields: Fields = [
      ['x-request-id', 'abc-1'],
      ['x-request-id', 'second'],
    ];
    expect(written({ ...named, peer: proxy.peer }, fields).filter((line) => /request-id/i.test(line))).toEqual([
      'x-request-id: abc-1',
    ]);
  });

  it('is passed on unchanged where ids are disabled', () => {
    expect(written(client, [['X-Request-Id', 'mine']])).toContain('X-Request-Id: mine');
  });
});

describe('Forwarded quotes values that are not tokens', () => {
  it.each<[string, Partial<Hop>, string]>([
    ['an IPv6 address', { peer: '2001:db8::1' }, 'for="[2001:db8::1]";proto=http;host=a.test'],
    ['a host with a port', { host: 'a.test:8080' }, 'for=203.0.113.9;proto=http;host="a.test:8080"'],
    ['an IPv6 host', { host: '[::1]' }, 'for=203.0.113.9;proto=http;host="[::1]"'],
    [
      'a host with what would end a parameter',
      { host: 'a;proto=https' },
      'for=203.0.113.9;proto=http;host="a;proto=https"',
    ],
    ['no host', { host: '', scheme: 'https' }, 'for=203.0.113.9;proto=https'],
  ])('%s', (_, change, expected) => {
    expect(written({ ...client, ...change }, []).at(-1)).toBe(`Forwarded: ${expected}`);
  });
});

describe('the count of fields that the parser has validated', () => {
  it('excludes removed fields, and fields that are appended after unvalidated ones', () => {
    const headers = HeaderList.of(['A', '1'], ['X-Real-IP', '1.1.1.1'], ['B', '2'], ['C', '3']);
    headers.checked = 3;
    writeForwarded(headers, client, noTrust);
    expect(headers.checked).toBe(2);
    expect(headers.names.slice(0, 4)).toEqual(['A', 'B', 'C', 'X-Forwarded-For']);
  });
});

it('drops whatever a client has sent before the entries of believed hops', () => {
  const draw = new Draw(24);
  const invented = ['8.8.8.8', '10.0.0.1', '192.0.2.7', '', ' ', '"', '[::1]:80', 'unknown'];
  for (let round = 0; round < 500; round++) {
    const real = ['192.0.2.7', ...Array.from({ length: draw.below(4) }, (_, at) => `10.1.0.${at}`)];
    const sent = [...Array.from({ length: draw.below(80) }, () => draw.pick(invented)), ...real];
    const headers = HeaderList.of(['X-Forwarded-For', sent.join(',')]);
    const realIp = statedAddress(headers, proxy.peer, {
      peers: trusted,
      hops: draw.pick([0, real.length]),
      believesProtocol: false,
    });
    writeForwarded(headers, { ...proxy, realIp }, noTrust);
    expect(headers.joined('x-forwarded-for')).toBe([...real, proxy.peer].join(', '));
  }
});
