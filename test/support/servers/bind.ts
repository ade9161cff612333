// BIND on loopback, as the only server of the zone `test`. Names resolve to 127.0.0.1, and `away.test` to an unused address.

import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { reservePort } from '../ports.ts';
import { Program } from '../program.ts';
import { until } from '../until.ts';

const zone = `$TTL 1
@ SOA ns hostmaster 1 60 60 60 1
@ NS ns
* A 127.0.0.1
ns A 127.0.0.1
away A 127.0.0.2
_acme-challenge.aliased CNAME answers
*.hosted CNAME balancer.invalid.
large TXT ${`"${'x'.repeat(250)}" `.repeat(12)}
`;

export async function startBind() {
  const bin = execFileSync(join(import.meta.dirname, '../../../hack/install/test-servers/bind.sh'), {
    encoding: 'utf8',
  }).trim();
  await using run = new AsyncDisposableStack();
  const dir = run.use(await mkdtempDisposable(join(tmpdir(), 'bind-'))).path;
  const port = await reservePort();
  const secret = randomBytes(32).toString('base64');
  const config = `options { directory "${dir}"; pid-file none; session-keyfile none; listen-on port ${port} { 127.0.0.1; }; listen-on-v6 { none; };
      recursion no; dnssec-validation no; notify no; };
    controls { };
    key "acme" { algorithm hmac-sha256; secret "${secret}"; };
    key "records" { algorithm hmac-sha256; secret "${secret}"; };
    zone "test" { type primary; file "test.zone"; update-policy { grant acme zonesub TXT; grant records zonesub ANY; }; };`;
  await writeFile(join(dir, 'named.conf'), config);
  await writeFile(join(dir, 'test.zone'), zone);
  const program = run.use(
    new Program('named', join(bin, 'named'), ['-g', '-n', '1', '-c', join(dir, 'named.conf')], dir),
  );
  /** Asks the server, or whatever listens on `via`. */
  const dig = async (words: readonly string[], via = port): Promise<string> =>
    (
      await promisify(execFile)(join(bin, 'dig'), ['@127.0.0.1', '-p', String(via), '+short', '+tries=1', ...words])
    ).stdout.trim();
  await until('BIND answers', async () => {
    await program.check();
    return (await dig(['a.test']).catch(() => '')) === '127.0.0.1';
  });
  /** Applies commands of nsupdate, such as `add a.test 1 A 10.0.0.1`, in one transaction. */
  const update = async (...changes: readonly string[]): Promise<void> => {
    const script = [
      `server 127.0.0.1 ${port}`,
      'zone test',
      ...changes.map((change) => `update ${change}`),
      'send',
      '',
    ];
    await writeFile(join(dir, 'update.txt'), script.join('\n'));
    await promisify(execFile)(join(bin, 'nsupdate'), ['-y', `hmac-sha256:records:${secret}`, join(dir, 'update.txt')]);
  };
  const running = run.move();
  const address = `127.0.0.1:${port}`;
  const provider = { name: 'rfc2136', zone: 'test', nsAddress: address, keyName: 'acme', secret };
  return { port, address, provider, dig, update, [Symbol.asyncDispose]: () => running.disposeAsync() };
}
