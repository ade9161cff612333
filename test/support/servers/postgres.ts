// A real PostgreSQL on loopback that trusts the user `test`.

import { execFile, execFileSync } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { reservePort } from '../ports.ts';
import { Program } from '../program.ts';
import { until } from '../until.ts';

const execute = promisify(execFile);
/** Arguments for `unshare`, because PostgreSQL refuses to run as root. */
const asUser = ['--user', '--map-user=1000'];

/**
 * With `tls`, TLS is optional for the user `test`, and required for other users, who log in by SCRAM. `alsoAt` is a
 * further address to listen on, such as that of a test cluster's node.
 */
export async function startPostgres(tls?: KeyedCertificate, alsoAt?: string) {
  const script = join(import.meta.dirname, '../../../hack/install/test-servers/postgres.sh');
  const bin = execFileSync(script, { encoding: 'utf8' }).trim();
  await using run = new AsyncDisposableStack();
  const dir = run.use(await mkdtempDisposable(join(tmpdir(), 'postgres-'))).path;
  const data = join(dir, 'data');
  const port = await reservePort();
  await execute('unshare', [...asUser, join(bin, 'initdb'), '-D', data, '-U', 'test', '-A', 'trust', '--no-sync']);
  const flags = ['-D', data, '-p', String(port), '-h', '127.0.0.1', '-k', '', '-c', 'shared_memory_type=mmap'];
  if (tls !== undefined) {
    await writeFile(join(data, 'server.crt'), tls.certificate);
    await writeFile(join(data, 'server.key'), tls.key, { mode: 0o600 });
    await writeFile(join(data, 'pg_hba.conf'), 'host all test all trust\nhostssl all all all scram-sha-256\n');
    flags.push('-c', 'ssl=on');
  }
  if (alsoAt !== undefined) {
    await writeFile(join(data, 'pg_hba.conf'), 'host all all all trust\n');
    flags.push('-h', `127.0.0.1,${alsoAt}`);
  }
  const program = run.use(new Program('postgres', 'unshare', [...asUser, join(bin, 'postgres'), ...flags], dir));
  /** Asks the server, or whatever listens on `via`. `options` is the query of the connection URI. */
  const psql = async (sql: string, via = port, options = ''): Promise<string> =>
    (
      await execute(join(bin, 'psql'), [`postgres://test@127.0.0.1:${via}/postgres?${options}`, '-XAtc', sql])
    ).stdout.trim();
  await until('PostgreSQL answers', async () => {
    await program.check();
    return (await psql('select 1').catch(() => '')) === '1';
  });
  const running = run.move();
  return { port, psql, [Symbol.asyncDispose]: () => running.disposeAsync() };
}
