// Certificates from Smallstep's CA, which leaves a challenge pending if it cannot connect.

import { execFileSync } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { validity } from '#operator/fleet/identity/authority.ts';
import { createAuthority } from '#proxy/common/primitives/crypto/certificate.ts';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { startBind } from '#test/support/servers/bind.ts';
import { until } from '#test/support/until.ts';

const script = join(import.meta.dirname, '../../../hack/install/test-servers/step-ca.sh');
const stepCa = execFileSync(script, { encoding: 'utf8' }).trim();

it.each(['open', 'closed'])('certifies a host and a wildcard while the port for HTTP-01 is %s', async (state) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'step-ca-'));
  await using bind = await startBind();
  const [port, http, https] = [await reservePort(), await reservePort(), await reservePort()];
  const { certificate: ca, key } = createAuthority('step', validity(7 * 86_400_000));
  const at = (name: string): string => join(folder.path, name);
  const config = {
    root: at('ca.crt'),
    crt: at('ca.crt'),
    key: at('ca.key'),
    address: `127.0.0.1:${port}`,
    dnsNames: ['127.0.0.1'],
    db: { type: 'bbolt', dataSource: at('db') },
    authority: { provisioners: [{ type: 'ACME', name: 'acme' }] },
  };
  for (const [name, text] of Object.entries({ 'ca.crt': ca, 'ca.key': key, 'ca.json': JSON.stringify(config) }))
    await writeFile(at(name), text);
  const ports = [`--acme-http-port=${state === 'open' ? http : await reservePort()}`, `--acme-tls-port=${https}`];
  await using program = new Program(
    'step-ca',
    stepCa,
    ['--insecure', `--resolver=${bind.address}`, ...ports, at('ca.json')],
    folder.path,
  );
  await until('step-ca listens', async () => {
    await program.check();
    return (await askTls({ port })).error === '';
  });

  const domains = [{ name: 'shop.test' }, { name: '*.any.test', dnsProvider: bind.provider }];
  const directoryURL = `https://127.0.0.1:${port}/acme/acme/directory`;
  const rules = domains.map(({ name }) => hostRule(name, { '/': 'app' }));
  const objects = manifest(
    object('AutoCertManager', 'ca', { email: 'admin@example.com', directoryURL, ca, domains }),
    ingress('shop', { rules }, { annotations: { 'easegress.megaease.com/auto-cert': 'true' } }),
  );
  await using world = await startWorld({
    manifests: { 'all.yaml': objects },
    operatorFlags: { 'ingress-ports': `${http},${https}` },
  });
  await expect
    .poll(() => world.condition('AutoCertManager ca', 'Ready'))
    .toMatchObject({ status: 'True', message: '' });
  for (const servername of ['shop.test', 'a.any.test'])
    await expect.poll(async () => (await askTls({ port: https, servername, ca })).error).toBe('');
});
