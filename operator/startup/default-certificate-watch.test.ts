import { expect, it } from 'vitest';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { watchDefaultCertificate } from './default-certificate-watch.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { createStore } from '#operator/control/store.ts';

const pair = testAuthority('default').server('default.test');

function secret(stringData: Readonly<Record<string, string>>): RawObject {
  return rawObject('Secret', 'default', { type: 'kubernetes.io/tls', stringData }, { namespace: 'gateway' });
}

const good = secret({ 'tls.crt': pair.certificate, 'tls.key': pair.key });

it('a missing, invalid or expired default certificate is reported once per state, and so is its repair', async () => {
  const store = createStore();
  const clock = new FakeClock();
  const metrics = createMetrics(logTo(() => undefined));
  const lines: string[] = [];
  let now = Date.now();
  const log = logTo((level, { reason }, message) => {
    lines.push([level, message, typeof reason === 'string' ? reason.split(';')[0] : ''].join(' | '));
  });
  const usable = async (): Promise<boolean> => (await metrics.render()).includes('default_certificate_usable 1\n');
  const deps = { store, metrics, clock, wallClock: () => now, log };
  using _watch = watchDefaultCertificate('gateway/default', deps);
  expect(await usable()).toBe(false);
  store.apply([{ type: 'upsert', object: { ...good, name: 'another' } }]);
  store.apply([{ type: 'upsert', object: good }]);
  expect(await usable()).toBe(true);
  store.apply([{ type: 'upsert', object: secret({ 'tls.crt': pair.certificate }) }]);
  store.apply([{ type: 'upsert', object: good }]);
  now += 365 * 86_400_000 * 100;
  clock.advance(60_000);
  expect(await usable()).toBe(false);
  store.apply([{ type: 'delete', key: { kind: 'Secret', namespace: 'gateway', name: 'default' } }]);
  const fault = 'warn | the default certificate is unusable; proxies keep the previous one';
  const mended = 'info | the default certificate is usable again | ';
  expect(lines).toEqual([
    `${fault} | does not exist`,
    mended,
    `${fault} | has no \`tls.key\``,
    mended,
    expect.stringMatching(/expired on \d{4}-/),
    `${fault} | does not exist`,
  ]);
});
