import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { type PemKind, readPem } from '#proxy/common/primitives/crypto/pem.ts';
import type { Place } from './engine/inputs.ts';

/** Returns the text of an optional field as canonical PEM. For invalid text, adds a finding to `faults` and returns ``. */
export function pemField(text: string, kind: PemKind, { object, path }: Place, faults: Diagnostic[]): string {
  const pem = text === '' ? '' : readPem(text, kind);
  if (typeof pem === 'string') return pem;
  faults.push(diagnostic('CertificateInvalid', object, path, `the value ${pem.fault}`));
  return '';
}
