// Pebble, the test CA of Let's Encrypt, with a DNS server that resolves every name to one address.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { askTls, testAuthority } from '../fixtures/tls.ts';
import { reservePort } from '../ports.ts';
import { Program } from '../program.ts';
import { until } from '../until.ts';

export interface PebbleOptions {
  /** What every name resolves to. */
  readonly address?: string;
  /** Further fields of its configuration, such as `httpPort`. */
  readonly config?: object;
  /** A DNS server to ask instead of its own, as `host:port`. */
  readonly dns?: string;
}

export interface Pebble extends AsyncDisposable {
  readonly directory: string;
  /** The CA of the directory's own certificate, as PEM. */
  readonly ca: string;
  /** The root of the certificates that it issues, as PEM. */
  readonly root: string;
  readonly dns: string;
  log(): Promise<string>;
}

export async function startPebble({
  address = '127.0.0.1',
  config = {},
  dns: given,
}: PebbleOptions = {}): Promise<Pebble> {
  const script = join(import.meta.dirname, '../../../hack/install/test-servers/pebble.sh');
  const bin = execFileSync(script, { encoding: 'utf8' }).trim();
  await using run = new AsyncDisposableStack();
  const dir = run.use(await mkdtempDisposable(join(tmpdir(), 'pebble-'))).path;
  const [port, management] = [await reservePort(), await reservePort()];
  const dns = given ?? `127.0.0.1:${await reservePort()}`;
  if (given === undefined) {
    const off = ['http01', 'https01', 'tlsalpn01', 'doh', 'defaultIPv6'].map((flag) => `-${flag}=`);
    const flags = [
      `-dnsserver=${dns}`,
      `-management=127.0.0.1:${await reservePort()}`,
      `-defaultIPv4=${address}`,
      ...off,
    ];
    run.use(new Program('dns', join(bin, 'pebble-challtestsrv'), flags, dir));
  }
  const authority = testAuthority('directory');
  const { certificate, key } = authority.server('127.0.0.1');
  const files = { certificate: join(dir, 'tls.crt'), privateKey: join(dir, 'tls.key') };
  const addresses = { listenAddress: `127.0.0.1:${port}`, managementListenAddress: `127.0.0.1:${management}` };
  const pebble = { ...addresses, ...files, httpPort: 80, tlsPort: 443, retryAfter: { authz: 1, order: 1 }, ...config };
  await writeFile(files.certificate, certificate);
  await writeFile(files.privateKey, key);
  await writeFile(join(dir, 'config.json'), JSON.stringify({ pebble }));
  const env = ['PEBBLE_VA_NOSLEEP=1', 'PEBBLE_WFE_NONCEREJECT=15', 'PEBBLE_AUTHZREUSE=0'];
  const program = run.use(
    new Program(
      'pebble',
      'env',
      [...env, join(bin, 'pebble'), '-config', join(dir, 'config.json'), '-dnsserver', dns],
      dir,
    ),
  );
  let root = '';
  await until('Pebble listens', async () => {
    await program.check();
    const { text } = await askTls({ port: management, send: 'GET /roots/0 HTTP/1.0\r\n\r\n' });
    root = text.split('\r\n\r\n')[1] ?? '';
    return root !== '' && (await askTls({ port })).error === '';
  });
  const running = run.move();
  return {
    directory: `https://127.0.0.1:${port}/dir`,
    ca: authority.ca,
    root,
    dns,
    log: () => readFile(join(dir, 'pebble.log'), 'utf8'),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
