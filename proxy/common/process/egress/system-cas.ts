// Adds a company's private CAs to those that Node brings. They only verify servers for which no CA is configured: a TLS
// context with `ca`, as for clients, the mesh and the fleet, ignores the defaults.

import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { pemBlocks } from '../../primitives/pem-blocks.ts';
import { readOptionalFile } from '../optional-file.ts';

let isDone = false;

/**
 * Call this before a TLS connection that uses the default CAs. Each thread has its own defaults, and reading a system's
 * store takes about 50 ms and 8 MB, so a thread that needs no CAs does not read them.
 */
export function trustSystemCas(): void {
  if (isDone) return;
  const { NODE_USE_SYSTEM_CA: useSystem, EASEGRESS_EXTRA_CA_CERTS: inline = '', SSL_CERT_FILE: file } = process.env;
  const added = pemBlocks(inline, 'CERTIFICATE');
  if (useSystem !== '0') added.push(...getCACertificates('system'));
  // On Linux, the system's store includes that file.
  if (useSystem !== '0' && file !== undefined && process.platform !== 'linux')
    added.push(...pemBlocks(readOptionalFile(file), 'CERTIFICATE'));
  try {
    if (added.length > 0) setDefaultCACertificates([...new Set([...getCACertificates('default'), ...added])]);
  } catch {
    process.emitWarning(
      'no private CA is trusted, because a certificate is damaged; correct SSL_CERT_FILE or `extraCaCerts` in the chart',
    );
  }
  isDone = true;
}
