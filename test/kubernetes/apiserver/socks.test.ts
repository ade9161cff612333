// A kubeconfig with a SOCKS proxy, against the real API server and microsocks.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, inject, it } from 'vitest';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';

const installer = join(import.meta.dirname, '../../../hack/install/test-servers/microsocks.sh');

it('reaches the API server only through the SOCKS proxy, and still verifies its certificate', async () => {
  await using dir = await mkdtempDisposable(join(tmpdir(), 'easegress-socks-'));
  const port = await reservePort();
  const version = async (fields: object = {}): Promise<unknown> => {
    const config = JSON.parse(await readFile(inject('apiServer').kubeconfig, 'utf8'));
    Object.assign(config.clusters[0].cluster, { 'proxy-url': `socks5://ada:secret@127.0.0.1:${port}`, ...fields });
    await writeFile(join(dir.path, 'config'), JSON.stringify(config));
    using client = await clientFor(join(dir.path, 'config'));
    return await client.request({ path: '/version' });
  };
  await expect(version()).rejects.toThrow('ECONNREFUSED');

  const command = execFileSync('bash', [installer], { encoding: 'utf8' }).trim();
  const flags = ['-i', '127.0.0.1', '-p', String(port), '-u', 'ada', '-P', 'secret'];
  await using _ = new Program('microsocks', command, flags, dir.path);
  await expect.poll(() => version().catch(String)).toMatchObject({ major: '1' });
  await expect(version({ 'tls-server-name': 'other.test' })).rejects.toThrow("does not match certificate's altnames");
  await expect(version({ 'certificate-authority-data': '' })).rejects.toThrow(/certificate/);
});
