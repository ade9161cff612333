// Writes the inline certificates and keys of a filter anew, so that a private key travels only in the field for the key.
// Values from Secrets and files stay unchanged: they are redacted as a whole, and one value may serve several fields.
// The filter takes the blocks that it needs out of such a value.

import { filterTlsFields, filterTlsPaths } from '#proxy/common/contract/units/filter-tls.ts';
import { fromBase64, readPem } from '#proxy/common/primitives/crypto/pem.ts';
import { type Mapping, memberOf, withMember } from '#proxy/common/primitives/mapping.ts';

export function withCanonicalPem(written: Mapping): Mapping {
  let spec = written;
  for (const path of filterTlsPaths) {
    const settings = path.reduce<unknown>(memberOf, written);
    for (const [field, kind] of filterTlsFields) {
      const value = memberOf(settings, field);
      const pem = typeof value === 'string' ? readPem(fromBase64(value), kind) : null;
      if (typeof pem === 'string') spec = withMember(spec, [...path, field], btoa(pem));
    }
  }
  return spec;
}
