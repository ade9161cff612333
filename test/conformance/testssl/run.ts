// The suite `testssl`: runs all checks against a TLS port with default settings, once with an ECDSA and once with an
// RSA certificate. Findings of MEDIUM or worse fail, as do inconclusive or missing checks. Security headers are up to
// the application, so the origin sends them.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { host, startJudged } from '../gateway.ts';
import { startOrigin } from '../origin.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, runTool, temporaryFolder } from '../tool.ts';
import { issue, type KeyKind } from './certificates.ts';

const limitMs = 540_000;
const harmless = new Set(['OK', 'INFO', 'LOW']);

/** Findings that do not count, each with its reason. */
const excluded: Readonly<Record<string, string>> = {
  engine_problem: 'about the openssl that testssl itself uses on this machine',
};

/** One finding from each section, to detect incomplete runs. */
const parts = [
  'SSLv2',
  'TLS1_2',
  'TLS1_3',
  'ALPN',
  'cipherlist_NULL',
  'cipherlist_3DES_IDEA',
  'cipher_order',
  'TLS_session_ticket',
  'cert_chain_of_trust',
  'HTTP_status_code',
  'heartbleed',
  'CCS',
  'ticketbleed',
  'ROBOT',
  'secure_renego',
  'secure_client_renego',
  'CRIME_TLS',
  'BREACH',
  'SWEET32',
  'FREAK',
  'DROWN',
  'LOGJAM',
  'BEAST',
  'LUCKY13',
  'RC4',
  'scanTime',
];

/**
 * TLS 1.3 sends tickets after the handshake. testssl disconnects right then, so it often has no ticket to test
 * resumption with. This wrapper waits for the tickets.
 */
const patientOpenssl = `#!/usr/bin/env bash
case " $* " in
  *' -sess_out '*) sleep 2 | openssl "$@" ;;
  *) exec openssl "$@" ;;
esac
`;

interface Finding {
  readonly id: string;
  readonly severity: string;
  readonly finding: string;
}

const protecting = {
  'Strict-Transport-Security': 'max-age=31536000; includeSubDomains',
  'Content-Security-Policy': "default-src 'self'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'DENY',
  'Referrer-Policy': 'no-referrer',
};

export const testssl: Suite = {
  name: 'testssl',
  async run(): Promise<SuiteResult> {
    const [command = ''] = await install('testssl');
    await using origin = await startOrigin('twenty bytes of body', protecting);
    const kinds: readonly KeyKind[] = ['ecdsa', 'rsa'];
    const reports = await Promise.all(kinds.map((kind) => judge(command, kind, origin.port)));
    const failures = reports.flatMap((findings, index) =>
      wrongFindings(findings).map((wrong) => `${kinds[index]}: ${wrong}`),
    );
    const of = reports.reduce((sum, findings) => sum + findings.length, 0);
    const notes = Object.entries(excluded).map(([id, reason]) => `${id} does not count: ${reason}`);
    return { passed: of - failures.length, of, bar: of, failures, notes };
  },
};

async function judge(command: string, kind: KeyKind, originPort: number): Promise<Finding[]> {
  using folder = temporaryFolder();
  const { caFile, certificate } = await issue(folder.path, kind);
  await using gateway = await startJudged({ originPort, certificate });
  const report = path.join(folder.path, 'report.json');
  const openssl = path.join(folder.path, 'openssl');
  writeFileSync(openssl, patientOpenssl, { mode: 0o755 });
  // No DNS lookups, and no connections except to the port.
  const offline = ['--nodns', 'none', '--ip', '127.0.0.1', '--openssl', openssl];
  const output = ['--quiet', '--warnings', 'off', '--color', '0', '--jsonfile', report];
  const target = `https://${host}:${gateway.tlsPort}`;
  const run = await runTool(command, [...offline, ...output, '--add-ca', caFile, target], {
    limitMs,
    cwd: folder.path,
  });
  const findings = JSON.parse(readFileSync(report, 'utf8')) as Finding[];
  if (findings.length === 0) throw new Error(`testssl found nothing\n${run.stdout.slice(-2000)}`);
  return findings.filter(({ id }) => excluded[id] === undefined);
}

export function wrongFindings(findings: readonly Finding[]): string[] {
  const ids = new Set(findings.map(({ id }) => id));
  return [
    ...findings
      .filter(({ severity }) => !harmless.has(severity))
      .map(({ id, severity, finding }) => `${severity} ${id}: ${finding}`),
    ...parts.filter((part) => !ids.has(part)).map((part) => `${part} was not judged`),
  ];
}
