// Adds a company's private CAs to those that Node brings. They only verify servers for which no CA is configured: a TLS
// context with `ca`, as for clients, the mesh and the fleet, ignores the defaults.

import { X509Certificate } from 'node:crypto';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { describeDamage, readPem } from '../../primitives/crypto/pem.ts';
import { pemBlocks } from '../../primitives/pem-blocks.ts';
import { readOptionalFile } from '../optional-file.ts';

let isDone = false;

/**
 * Call this before a TLS connection that uses the default CAs. Each thread has its own defaults, and reading a system's
 * store takes about 50 ms and 8 MB, so a thread that needs no CAs does not read them.
 */
export function trustSystemCas(): void {
  if (isDone) return;
  const system = process.env['NODE_USE_SYSTEM_CA'] === '0' ? [] : getCACertificates('system');
  const added = [...system, ...configuredCas(process.env, (warning) => process.emitWarning(warning))];
  if (added.length > 0) setDefaultCACertificates([...new Set([...getCACertificates('default'), ...added])]);
  isDone = true;
}

/** On Linux, the system's store includes SSL_CERT_FILE, but only in a layout that OpenSSL reads. */
export function configuredCas(env: NodeJS.ProcessEnv, warn: (warning: string) => void): string[] {
  const { NODE_USE_SYSTEM_CA: useSystem, EASEGRESS_EXTRA_CA_CERTS: inline, SSL_CERT_FILE: file } = env;
  const cas = inline ? casIn(inline, (fault) => warn(`\`extraCaCerts\` in the chart ${fault}`)) : [];
  if (useSystem === '0' || !file) return cas;
  return [...cas, ...casIn(readOptionalFile(file), (fault) => warn(`SSL_CERT_FILE (${file}) ${fault}`))];
}

/** Leaves damaged certificates out, because Node refuses a whole list that has one. */
function casIn(text: string, report: (fault: string) => void): string[] {
  const pem =
    text === '' ? { fault: 'is empty or cannot be read; check the path and its permissions' } : readPem(text, 'ca');
  if (typeof pem !== 'string') {
    report(pem.fault);
    return [];
  }
  return pemBlocks(pem, 'CERTIFICATE').flatMap((block, index) => {
    try {
      return new X509Certificate(block).toString();
    } catch {
      report(describeDamage('certificate', index));
      return [];
    }
  });
}
