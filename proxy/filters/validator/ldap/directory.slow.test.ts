import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { skippedBecause } from '#test/support/full-run.ts';
import { type DirectoryServer, installSlapd, startDirectory } from '#test/support/servers/directory-server.ts';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { device, hooksOf } from '#test/support/harness/packet-bench.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { reservePort, listen } from '#test/support/ports.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { validator } from '../filter.ts';

const installed = installSlapd();
const reason = 'reason' in installed ? skippedBecause(installed.reason) : '';

class Gateway {
  readonly deps = new TestDeps(validator);
  readonly warnings: string[] = [];
  private readonly bench: FilterBench;

  constructor(ldap: Record<string, unknown>, outbound?: Outbound) {
    this.deps.warn = (fields) => this.warnings.push(String(fields['reason']));
    this.deps.values['Secret//ldap/password'] = Buffer.from('reader secret\n');
    if (outbound !== undefined) this.deps.outbound = outbound;
    const spec = { basicAuth: { mode: 'LDAP', ldap: { baseDN: 'ou=people,dc=test', ...ldap } } };
    this.bench = new FilterBench(validator, spec, this.deps);
  }

  async send(user: string, password: string): Promise<FilterRun> {
    const run = this.bench.send('/', { headers: HeaderList.of(['Authorization', basic(user, password)]) });
    await expect.poll(() => run.end).not.toBeNull();
    return run;
  }

  /** Returns the status of the response, or the user that is passed to the server. */
  async logIn(user: string, password: string): Promise<unknown> {
    const { response, ctx } = await this.send(user, password);
    return response?.status ?? Buffer.from(ctx.request?.headers.get('x-auth-user') ?? '', 'latin1').toString();
  }
}

const basic = (user: string, password: string): string =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;

describe.skipIf(reason !== '')(`users in an LDAP directory${reason}`, () => {
  let directory: DirectoryServer;
  let rootCertBase64: string;

  beforeAll(async () => {
    if ('reason' in installed) return;
    directory = await startDirectory(installed.folder, { ada: 'open sesame', 'bob, the builder': 'a:b' });
    rootCertBase64 = Buffer.from(directory.ca).toString('base64');
  });
  afterAll(() => directory?.[Symbol.asyncDispose]());

  it.each<[string, () => Record<string, unknown>]>([
    ['StartTLS', () => ({ host: 'localhost', port: directory.port, rootCertBase64 })],
    ['TLS from the beginning', () => ({ host: 'localhost', port: directory.securePort, useSSL: true, rootCertBase64 })],
    ['another name', () => ({ host: '127.0.0.1', port: directory.port, serverName: 'localhost', rootCertBase64 })],
    ['any certificate', () => ({ host: '127.0.0.1', port: directory.securePort, useSSL: true, insecure: true })],
    ['no TLS', () => ({ host: '127.0.0.1', port: directory.port, skipTLS: true })],
  ])('are looked up with %s', async (_, ldap) => {
    const gateway = new Gateway(ldap());
    expect(await gateway.logIn('ada', 'open sesame')).toBe('ada');
    expect(await gateway.logIn('bob, the builder', 'a:b')).toBe('bob, the builder');
    for (const [user, password] of [
      ['ada', 'sesame'],
      ['ada', ''],
      ['', ''],
      ['eve', 'open sesame'],
      ['ada,ou=people', 'open sesame'],
      ['*', 'open sesame'],
    ] as const) {
      expect(await gateway.logIn(user, password), user).toBe(401);
    }
    expect(gateway.warnings).toEqual([]);
  });

  it.each([
    ['ou=staff,dc=test', ['does not exist']],
    ['ou=people,dc=other', ['does not exist']],
    ['people.test', ['is not a valid name']],
    ['ou=people,dc=test', []],
  ])('cause warnings when their login fails under %s: %j', async (baseDN, problems) => {
    const gateway = new Gateway({ host: 'localhost', port: directory.port, rootCertBase64, baseDN });
    expect([await gateway.logIn('ada', 'a'), await gateway.logIn('eve', 'b')]).toEqual([401, 401]);
    expect(gateway.warnings).toEqual(problems.map((text): unknown => expect.stringContaining(`"${baseDN}" ${text}`)));
  });

  it.each([false, true])(
    'never have their password sent to a server with an untrusted certificate (useSSL: %s)',
    async (useSSL) => {
      const port = useSSL ? directory.securePort : directory.port;
      const strange = new Gateway({ host: 'localhost', port, useSSL });
      expect(await strange.logIn('ada', 'open sesame')).toBe(503);
      expect(strange.warnings.join()).toMatch(/certificate/);
      const misnamed = new Gateway({ host: '127.0.0.1', port, useSSL, rootCertBase64 });
      expect(await misnamed.logIn('ada', 'open sesame')).toBe(503);
      expect(misnamed.warnings.join()).toMatch(/altnames|cert/);
    },
  );
});

describe.skipIf(reason !== '')(`the name that is passed on${reason}`, () => {
  const folder = 'folder' in installed ? installed.folder : '';
  const users = { Ada: 'pw', 'Zoë, B': 'pw' };
  const hidden = 'access to * by anonymous auth';

  it.each([
    ['its entry', [], ['Ada', 'Zoë, B']],
    ['"Who am I?"', [hidden], ['Ada', 'Zoë, B']],
    ['nothing', [hidden, 'restrict extended=1.3.6.1.4.1.4203.1.11.3'], ['ada', 'zoë, b']],
  ])('is the same for all spellings if the directory shows a user %s', async (_, settings, [ada, zoe]) => {
    await using directory = await startDirectory(folder, users, { settings });
    const gateway = new Gateway({ host: '127.0.0.1', port: directory.port, skipTLS: true });
    // The last answer comes from the cache.
    for (const name of ['Ada', 'ada', ' ada  ', '\uff41\uff44\uff41', 'ADA', 'ADA']) {
      expect(await gateway.logIn(name, 'pw'), name).toBe(ada);
    }
    expect(await gateway.logIn('zoe\u0308,   b', 'pw')).toBe(zoe);
    expect((await gateway.send('ADA', 'pw')).ctx.request?.headers.get('authorization')).toBe(basic(ada ?? '', 'pw'));
    expect(gateway.warnings).toEqual([]);
  });

  it('is used in later filters and for the connection of an MQTT client', async () => {
    await using directory = await startDirectory(folder, users);
    const ldap = { host: '127.0.0.1', port: directory.port, skipTLS: true, baseDN: 'ou=people,dc=test' };
    const { connect } = await hooksOf([
      { kind: 'Validator', basicAuth: { mode: 'LDAP', ldap } },
      { kind: 'Validator', name: 'later', headers: { 'X-MQTT-Username': { values: ['Ada'] } } },
    ]);
    const client = device({ username: 'ADA' });
    expect(await connect(client, { password: Buffer.from('pw'), cleanStart: true })).toBeUndefined();
    expect(client.username).toBe('Ada');
  });
});

describe.skipIf(reason !== '')(`a search for the user${reason}`, () => {
  let directory: DirectoryServer;
  const person = (cn: string, ...lines: string[]): string =>
    [`dn: cn=${cn},ou=people,dc=test`, 'objectClass: inetOrgPerson', 'objectClass: extensibleObject', `cn: ${cn}`]
      .concat('sn: x', 'userPassword: pw', lines)
      .join('\n');
  const account = {
    bindDN: 'uid=reader,ou=people,dc=test',
    bindPassword: { valueFrom: { secretKeyRef: { name: 'ldap', key: 'password' } } },
  };
  const gatewayWith = (search: object, more: object = {}): Gateway => {
    const ldap = { host: '127.0.0.1', port: directory.port, skipTLS: true, baseDN: 'dc=test', uid: 'samaccountname' };
    return new Gateway({ ...ldap, search, ...more });
  };

  // Like Active Directory: entries are named by `cn`, only accounts may search, and each search also returns a referral.
  beforeAll(async () => {
    if ('reason' in installed) return;
    const settings = [
      "attributetype ( 1.2.840.113556.1.4.221 NAME 'sAMAccountName' EQUALITY caseIgnoreMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.15 )",
      `access to * by dn.exact="${account.bindDN}" read by anonymous auth`,
    ];
    const entries = [
      person('Ada Lovelace', 'sAMAccountName: Ada', 'mail: ada@example.test', 'employeeType: staff'),
      person('Odd', 'sAMAccountName: a*(b)\\c'),
      person('Several', 'sAMAccountName: two', 'sAMAccountName: one'),
      person('Twin 1', 'sAMAccountName: twin', 'mail: twin@example.test'),
      person('Twin 2', 'sAMAccountName: twin'),
      person('Nameless', 'mail: nameless@example.test'),
      `dn: ou=zones,dc=test\nobjectClass: referral\nobjectClass: extensibleObject\nou: zones\nref: ldap://127.0.0.1:${await reservePort()}/ou=zones,dc=test`,
    ];
    directory = await startDirectory(installed.folder, { reader: 'reader secret' }, { settings, entries });
  });
  afterAll(() => directory?.[Symbol.asyncDispose]());

  it('finds the single matching account, and passes on its own name', async () => {
    const gateway = gatewayWith({ ...account, otherAttributes: ['mail'] });
    for (const name of ['Ada', 'ADA', 'Ada@Example.test']) expect(await gateway.logIn(name, 'pw'), name).toBe('Ada');
    expect([await gateway.logIn('two', 'pw'), await gateway.logIn('one', 'pw')]).toEqual(['one', 'one']);
    expect(await gateway.logIn('a*(b)\\c', 'pw')).toBe('a*(b)\\c');
    for (const name of ['eve', '*', 'Ad*', '\\41da', 'Ada)(cn=*', 'Ada\0']) {
      expect(await gateway.logIn(name, 'pw'), name).toBe(401);
    }
    for (const password of ['', 'wrong', 'reader secret']) expect(await gateway.logIn('Ada', password)).toBe(401);
    expect(gateway.warnings).toEqual([]);
  });

  it('admits only users that match the filter', async () => {
    const gateway = gatewayWith({ ...account, filter: '(&(employeeType=staff)(!(cn:caseExactMatch:=Odd)))' });
    expect([await gateway.logIn('ada', 'pw'), await gateway.logIn('one', 'pw')]).toEqual(['Ada', 401]);
  });

  it.each([
    ['twin', 'several entries have the same user name'],
    ['twin@example.test', 'several entries have the same user name'],
    ['nameless@example.test', 'has no readable `samaccountname`'],
  ])('refuses %s, because %s', async (name, warning) => {
    const gateway = gatewayWith({ ...account, otherAttributes: ['mail'] });
    expect([await gateway.logIn(name, 'pw'), gateway.warnings]).toEqual([401, [expect.stringContaining(warning)]]);
  });

  it.each([
    [{ ...account, bindPassword: 'outdated' }, 'dc=test', 'check `search.bindDN` and `search.bindPassword`'],
    [{}, 'dc=test', 'set `search.bindDN`'],
    [account, 'ou=staff,dc=test', '`baseDN` does not exist'],
    [account, 'ou=zones,dc=test', 'it refers to another server'],
  ])('does not blame the user for the settings %j under %s', async (search, baseDN, warning) => {
    const gateway = gatewayWith(search, { baseDN });
    expect([await gateway.logIn('Ada', 'pw'), gateway.warnings]).toEqual([503, [expect.stringContaining(warning)]]);
  });
});

describe('an unusable directory', () => {
  it.each([false, true])('blocks all logins, which is logged once (useSSL: %s)', async (useSSL) => {
    const gateway = new Gateway({ host: '127.0.0.1', port: await reservePort(), useSSL });
    expect([await gateway.logIn('a', 'b'), await gateway.logIn('c', 'd')]).toEqual([503, 503]);
    expect(gateway.warnings).toHaveLength(1);
    expect(gateway.warnings.join()).toContain('ECONNREFUSED');
  });

  it.each([
    [13, 503, [/^the directory responds with code 13 \(.+\): it requires TLS; remove `skipTLS`$/]],
    [80, 503, [/^the directory responds with code 80 \(.+\): see its log$/]],
    [19, 401, []],
    [48, 401, []],
    [50, 401, []],
    [51, 503, [/^the directory responds with code 51 \(.+\): it is busy$/]],
    [53, 401, [/^the directory responds with code 53 \(.+\): it refuses the login; the account may be disabled$/]],
  ])('turns result code %i into status %i', async (code, status, warnings) => {
    await using server = createServer((socket) => {
      socket.on('error', () => socket.destroy());
      // A BindResponse with the message ID of the request.
      socket.once('data', (bind: Buffer) =>
        socket.write(Buffer.from([48, 12, 2, 1, bind.readUInt8(4), 97, 7, 10, 1, code, 4, 0, 4, 0])),
      );
    });
    await listen(server);
    const gateway = new Gateway({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, skipTLS: true });
    expect(await gateway.logIn('a', 'b')).toBe(status);
    expect(gateway.warnings).toEqual(warnings.map((warning) => expect.stringMatching(warning)));
  });

  it('times out', async () => {
    await using deaf = await startDeafPort();
    const gateway = new Gateway({ host: '127.0.0.1', port: deaf.port });
    expect(await gateway.logIn('a', 'b')).toBe(503);
    expect(gateway.warnings).toEqual(['no answer within 5 s']);
  });

  it('is not contacted if the connect policy forbids its address', async () => {
    const gateway = new Gateway({ host: 'localhost', port: 389 }, new Outbound(clusterConnectPolicy()));
    expect(await gateway.logIn('a', 'b')).toBe(503);
    expect(gateway.warnings.join()).toContain('is a forbidden address');
  });
});
