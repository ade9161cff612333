import { expect, it, onTestFinished, vi } from 'vitest';
import { createAuthority } from '#proxy/common/primitives/crypto/certificate.ts';
import { createMetrics } from '#proxy/common/process/metrics/metrics.ts';
import { announceExpiry } from './authority-expiry.ts';

const day = 86_400_000;

it.each([
  [3000, []],
  [79, ['CertificateExpiring']],
  [-1, ['CertificateExpired']],
])("announces the operator's CA with %i days left", async (days, codes) => {
  const end = Date.parse('2040-01-01');
  const { certificate } = createAuthority('a', { from: new Date(0), to: new Date(end) });
  const log = { warn: vi.fn<(fields: unknown) => void>(), error() {} };
  const metrics = createMetrics(log);
  const deps = { log, metrics, wallClock: () => end - days * day, inCluster: false };
  const watch = announceExpiry({ certificate, path: 'ca.pem' }, deps);
  onTestFinished(() => watch[Symbol.dispose]());
  expect(log.warn.mock.calls).toMatchObject(codes.map((code) => [{ code, ca: 'ca.pem' }, expect.any(String)]));
  expect(await metrics.render()).toContain(`expiry_seconds{certificate="operator-ca"} ${days * 86_400}\n`);
});
