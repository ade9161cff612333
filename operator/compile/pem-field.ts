import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { type PemKind, readPem } from '#proxy/common/primitives/crypto/pem.ts';
import type { Place } from './engine/inputs.ts';

/** The text of an optional field as canonical PEM. If `faults` gets a finding, the caller must not use the result. */
export function pemField(text: string, kind: PemKind, { object, path }: Place, faults: Diagnostic[]): string {
  const pem = text === '' ? '' : readPem(text, kind);
  if (typeof pem === 'string') return pem;
  faults.push(diagnostic('CertificateInvalid', object, path, `the value ${pem.fault}`));
  return '';
}
