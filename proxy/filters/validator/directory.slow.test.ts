import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startDeafPort } from '#test/support/deaf-port.ts';
import { skippedBecause } from '#test/support/judged.ts';
import { type DirectoryServer, installSlapd, startDirectory } from '#test/support/directory-server.ts';
import { FilterBench } from '#test/support/filter-run.ts';
import { TestKit } from '#test/support/pipeline-kit.ts';
import { reservePort } from '#test/support/ports.ts';
import { HeaderList } from '#proxy/exchange/headers.ts';
import { clusterConnectPolicy } from '#proxy/primitives/connect-policy.ts';
import { Outbound } from '#proxy/upstream/outbound.ts';
import { validator } from './filter.ts';

const installed = installSlapd();
const reason = 'reason' in installed ? skippedBecause(installed.reason) : '';

class Gateway {
  readonly kit = new TestKit(validator);
  readonly warnings: string[] = [];
  private readonly bench: FilterBench;

  constructor(ldap: Record<string, unknown>, outbound?: Outbound) {
    this.kit.warn = (fields) => this.warnings.push(String(fields['reason']));
    if (outbound !== undefined) this.kit.outbound = outbound;
    const spec = { basicAuth: { mode: 'LDAP', ldap: { baseDN: 'ou=people,dc=test', ...ldap } } };
    this.bench = new FilterBench(validator, spec, this.kit);
  }

  /** Status of the response, or the user that the server gets to know. */
  async logIn(user: string, password: string): Promise<unknown> {
    const Authorization = `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
    const run = this.bench.send('/', { headers: HeaderList.of(['Authorization', Authorization]) });
    await expect.poll(() => run.end).not.toBeNull();
    return run.response?.status ?? run.ctx.request?.headers.get('x-auth-user');
  }
}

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
  ])('are asked for by %s', async (_, ldap) => {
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
  ])('who fail to log in under %s cause the warnings %j', async (baseDN, problems) => {
    const gateway = new Gateway({ host: 'localhost', port: directory.port, rootCertBase64, baseDN });
    expect([await gateway.logIn('ada', 'a'), await gateway.logIn('eve', 'b')]).toEqual([401, 401]);
    expect(gateway.warnings).toEqual(problems.map((text): unknown => expect.stringContaining(`"${baseDN}" ${text}`)));
  });

  it.each([false, true])(
    'never get their password to a server with a strange certificate (useSSL: %s)',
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

describe('a directory that is of no use', () => {
  it.each([false, true])('lets nobody in, and the log says so once (useSSL: %s)', async (useSSL) => {
    const gateway = new Gateway({ host: '127.0.0.1', port: await reservePort(), useSSL });
    expect([await gateway.logIn('a', 'b'), await gateway.logIn('c', 'd')]).toEqual([503, 503]);
    expect(gateway.warnings).toHaveLength(1);
    expect(gateway.warnings.join()).toContain('ECONNREFUSED');
  });

  it.each([
    [13, 503, ['the directory responds with code 13: it requires TLS; remove `skipTLS`']],
    [80, 503, ['the directory responds with code 80: see its log']],
    [19, 401, []],
    [48, 401, []],
  ])('turns result code %i into status %i', async (code, status, warnings) => {
    await using server = createServer((socket) => {
      socket.on('error', () => socket.destroy());
      // A BindResponse with the message ID of the request.
      socket.once('data', (bind: Buffer) =>
        socket.write(Buffer.from([48, 12, 2, 1, bind.readUInt8(4), 97, 7, 10, 1, code, 4, 0, 4, 0])),
      );
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const gateway = new Gateway({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, skipTLS: true });
    expect([await gateway.logIn('a', 'b'), gateway.warnings]).toEqual([status, warnings]);
  });

  it('is given up after a time', async () => {
    await using deaf = await startDeafPort();
    const gateway = new Gateway({ host: '127.0.0.1', port: deaf.port });
    expect(await gateway.logIn('a', 'b')).toBe(503);
    expect(gateway.warnings).toEqual(['no answer within 5 s']);
  });

  it('is not asked where the gateway may not connect to', async () => {
    const gateway = new Gateway({ host: 'localhost', port: 389 }, new Outbound(clusterConnectPolicy()));
    expect(await gateway.logIn('a', 'b')).toBe(503);
    expect(gateway.warnings.join()).toContain('is a forbidden address');
  });
});
