import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { configuredCas } from './system-cas.ts';

const [first, second] = [testAuthority('first').ca, testAuthority('second').ca];

function read(content: string | Buffer | null, env: NodeJS.ProcessEnv = {}) {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'cas-'));
  const file = path.join(folder.path, 'ca.pem');
  if (content !== null) writeFileSync(file, content);
  const warnings: string[] = [];
  return { cas: configuredCas({ SSL_CERT_FILE: file, ...env }, (warning) => warnings.push(warning)), warnings };
}

it.each([
  ['without a line break between them', first.trim() + second],
  ['on one line', (first + second).replaceAll('\n', ' ')],
  ['in UTF-16', Buffer.from(`\uFEFF${first}${second}`, 'utf16le')],
])('reads CAs %s', (_, content) => {
  expect(read(content)).toEqual({ cas: [first, second], warnings: [] });
});

it('keeps one source if the other is damaged or missing, and names the faulty one', () => {
  expect(read(first, { EASEGRESS_EXTRA_CA_CERTS: second.replace(/\n.{64}/, '') })).toEqual({
    cas: [first],
    warnings: [expect.stringContaining('`extraCaCerts` in the chart has a certificate that cannot be read (number 1)')],
  });
  expect(read(null, { EASEGRESS_EXTRA_CA_CERTS: second })).toEqual({
    cas: [second],
    warnings: [expect.stringMatching(/^SSL_CERT_FILE .*ca\.pem.* is empty or cannot be read/)],
  });
});

it("ignores the file if the system's store is turned off", () => {
  expect(read(first, { NODE_USE_SYSTEM_CA: '0' })).toEqual({ cas: [], warnings: [] });
});
