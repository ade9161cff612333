// The `tls` object of HTTPServer, an addition to Easegress's fields. Without it a port follows Mozilla's intermediate
// configuration.

import { z } from 'zod';
import { tlsVersions } from '#proxy/common/contract/units/units.ts';
import type { KeyPair } from '#proxy/common/primitives/crypto/key-pair.ts';
import { base64Field, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { celRules } from '../validation/rule.ts';

/**
 * https://wiki.mozilla.org/Security/Server_Side_TLS, version 5.7, without the finite-field Diffie-Hellman suites: they need
 * their own parameters, and no client with TLS 1.2 depends on them.
 */
export const intermediateCiphers: readonly string[] = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
];

/** The first group protects recorded traffic against quantum computers; clients without it use the next. */
export const intermediateCurves: readonly string[] = ['X25519MLKEM768', 'X25519', 'prime256v1', 'secp384r1'];

const version = (description: string) => z.enum(tlsVersions).meta({ description });

export const tlsSchema = z
  .strictObject({
    minVersion: version('Lowest TLS version to accept.').default('TLSv1.2'),
    maxVersion: version('Highest TLS version to accept.').default('TLSv1.3'),
    ciphers: list(
      requiredText('OpenSSL name of a TLS 1.2 or 1.3 cipher suite.', 64),
      32,
      "Cipher suites in order of preference. Empty uses those of Mozilla's intermediate configuration.",
    ).default([]),
    curves: list(
      requiredText('OpenSSL name of a group.', 64),
      16,
      'Key exchange groups in order of preference. Empty uses X25519MLKEM768, X25519, prime256v1 and secp384r1.',
    ).default([]),
    clientAuth: z
      .enum(['none', 'optional', 'required'])
      .meta({
        description:
          'Whether clients must present a certificate issued by `caCertBase64`. With `optional`, a certificate that is presented must still be valid. Default: `required` if `caCertBase64` is set, else `none`.',
        protects: true,
      })
      .optional(),
    crlBase64: base64Field('Certificate revocation list (CRL) of that CA as base64-encoded PEM.')
      .meta({ protects: true })
      .optional(),
  })
  .meta({
    description: 'TLS versions, cipher suites and client certificates of the port.',
    ...celRules({
      rule: '!has(self.minVersion) || !has(self.maxVersion) || self.minVersion <= self.maxVersion',
      message: '`minVersion` is higher than `maxVersion`; lower `minVersion` or raise `maxVersion`',
    }),
  });

export type TlsFields = z.infer<typeof tlsSchema>;

export interface UsableCertificate extends KeyPair {
  readonly label: string;
}
