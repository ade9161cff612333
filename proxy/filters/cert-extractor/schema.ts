import { z } from 'zod';
import { each, noDirection, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { integer } from '#proxy/common/primitives/schema/fields.ts';
import { beforeCall } from '#proxy/common/contract/placement.ts';
import { headerName } from '#proxy/toolkit/fields/header-schema.ts';

const fields = [
  'Country',
  'Organization',
  'OrganizationalUnit',
  'Locality',
  'Province',
  'StreetAddress',
  'PostalCode',
  'SerialNumber',
  'CommonName',
] as const;

export const certExtractorSchema = defineFilterSchema({
  kind: 'CertExtractor',
  description: 'Copies a field of the client certificate into a request header.',
  spec: z.strictObject({
    certIndex: integer(
      'Position in the certificate chain that the client sent: 0 is its own certificate, 1 that of its issuer, -1 the last one.',
      -32_768,
      32_767,
    ).default(0),
    target: z.enum(['subject', 'issuer']).meta({ description: 'Which name in the certificate to read.' }),
    field: z.enum(fields).meta({ description: 'Part of that name.' }),
    headerKey: headerName(
      'Request header to set. Default: `tls-TARGET-FIELD`, such as `tls-subject-CommonName`.',
    ).optional(),
  }),
  results: [],
  role: 'adaptor',
  placement: beforeCall,
  access: { ...each(noDirection, 'certIndex', 'target', 'field'), headerKey: weakerIfUnset },
  authentication: ({ target, field, headerKey = `tls-${target}-${field}` }) => ({ userHeaders: [headerKey] }),
  status: 'stable',
  untrusted: 'yes',
});
