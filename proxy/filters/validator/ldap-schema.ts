// Fields of an LDAP directory that checks passwords.

import { z } from 'zod';
import { authorityFault, readKeyPair } from '#proxy/primitives/crypto/key-pair.ts';
import { durationField } from '#proxy/primitives/duration.ts';
import { base64Field, flag, integer, requiredText } from '#proxy/primitives/fields.ts';
import { sourced } from '#proxy/primitives/sourced-text.ts';

export const ldapSchema = z.strictObject({
  host: requiredText('Host name or address.', 253)
    .refine((host) => /^[\w.:-]+$/.test(host), { error: 'a host name or address, such as `ldap.example`' })
    .meta({ server: true }),
  port: integer('Port, usually 389, or 636 with `useSSL`.', 1, 65_535),
  baseDN: requiredText('Entry that contains the users, such as `ou=people,dc=example,dc=com`.'),
  uid: requiredText('Attribute that user entries are named by.', 128)
    .refine((name) => /^[a-z][\w.;-]*$/i.test(name), { error: 'an attribute, such as `uid` or `cn`' })
    .default('uid'),
  useSSL: flag('Uses TLS from the start (`ldaps`). Otherwise the connection switches to TLS (StartTLS).').default(
    false,
  ),
  skipTLS: flag('Does not use TLS, so passwords are sent in cleartext.').default(false),
  insecure: flag('Disables the verification of the server certificate.').default(false),
  serverName: requiredText('Name in the server certificate. Default: `host`.', 253).optional(),
  certBase64: sourced(base64Field('Client certificate as base64-encoded PEM.'), { secrets: true }).optional(),
  keyBase64: sourced(
    base64Field('Private key of the client certificate as base64-encoded PEM.').meta({ secret: true }),
  ).optional(),
  rootCertBase64: sourced(
    base64Field("CAs for the server certificate as base64-encoded PEM. Default: the system's CAs."),
    { secrets: true },
  ).optional(),
  cacheDuration: durationField('How long an answer is cached. `0s` asks for each request.').default('10s'),
});

export type LdapSpec = z.infer<typeof ldapSchema>;

/** PEM; `` = not set. */
export interface LdapCertificates {
  readonly certBase64: string;
  readonly keyBase64: string;
  readonly rootCertBase64: string;
}

/** Null when they can be used. */
export function certificateFault({
  certBase64,
  keyBase64,
  rootCertBase64,
}: LdapCertificates): readonly [field: keyof LdapCertificates, message: string] | null {
  if ((certBase64 === '') !== (keyBase64 === '')) {
    return ['certBase64', 'only one of `certBase64` and `keyBase64` is set; set both'];
  }
  const pair = certBase64 === '' ? null : readKeyPair(certBase64, keyBase64);
  if (pair !== null && 'part' in pair) {
    const field = pair.part === 'key' ? 'keyBase64' : 'certBase64';
    return [field, `\`${field}\` ${pair.message}`];
  }
  const fault = rootCertBase64 === '' ? null : authorityFault(rootCertBase64);
  return fault === null ? null : ['rootCertBase64', `\`rootCertBase64\` ${fault}`];
}

/** What stands elsewhere is left out: the proxy reads it. */
export function checkLdap(spec: LdapSpec, path: string): [string, string][] {
  if (spec.useSSL && spec.skipTLS) {
    return [[path, '`useSSL` and `skipTLS` exclude each other; remove `skipTLS`']];
  }
  const { certBase64 = '', keyBase64 = '', rootCertBase64 = '' } = spec;
  const isInline = typeof certBase64 === 'string' && typeof keyBase64 === 'string';
  const fault = certificateFault({
    certBase64: isInline ? decoded(certBase64) : '',
    keyBase64: isInline ? decoded(keyBase64) : '',
    rootCertBase64: typeof rootCertBase64 === 'string' ? decoded(rootCertBase64) : '',
  });
  return fault === null ? [] : [[`${path}.${fault[0]}`, fault[1]]];
}

function decoded(base64: string): string {
  return Buffer.from(base64, 'base64').toString();
}
