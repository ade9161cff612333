// Fields of an LDAP directory that checks passwords.

import { z } from 'zod';
import { readClientMaterial } from '#proxy/common/primitives/crypto/key-pair.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { base64Field, flag, integer, list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { overriddenBy } from '#proxy/common/primitives/schema/dependency.ts';

const attribute = (description: string): z.ZodString =>
  requiredText(description, 128).refine((name) => /^[a-z][\w.;-]*$/i.test(name), {
    error: 'an attribute, such as `uid` or `cn`',
  });

const searchSchema = z.strictObject({
  bindDN: requiredText(
    'Account that searches, as a DN or, in Active Directory, as `name@domain`. Default: an anonymous search.',
  ).optional(),
  bindPassword: sourced(requiredText('Password of that account.').meta({ secret: true })).optional(),
  filter: requiredText('LDAP filter that the entry must also match, such as `(objectClass=person)`.', 4096)
    .refine(isFilter, {
      error: 'an LDAP filter in parentheses and without a placeholder for the name, such as `(objectClass=person)`',
    })
    .meta({ protects: true })
    .optional(),
  otherAttributes: list(
    attribute('Attribute.'),
    8,
    'Attributes besides `uid` whose values users may log in with, such as `mail` or `userPrincipalName`.',
  ).optional(),
});

/** The grammar of RFC 4515, without the placeholders that other programs have for the user name. */
function isFilter(text: string): boolean {
  if (/[\0\n]|=(?:%[su]|\{0\}|\{\{?\w+\}\}?)\)/.test(text)) return false;
  let rest = text.replace(/\([\w.;:-]+[~<>]?=(?:[^()\\]|\\[\da-f]{2})*\)/gi, '\0');
  for (let before = ''; rest !== before;) {
    before = rest;
    // oxlint-disable-next-line no-control-regex -- NUL stands for a filter that has been read
    rest = rest.replace(/\((?:[&|]\0+|!\0)\)/g, '\0');
  }
  return rest === '\0';
}

const ofTls = overriddenBy(['skipTLS'], 'remove that field, with which passwords are sent in cleartext');

export const ldapSchema = z.strictObject({
  host: requiredText('Host name or address.', 253)
    .refine((host) => /^[\w.:-]+$/.test(host), { error: 'a host name or address, such as `ldap.example`' })
    .meta({ server: true }),
  port: integer('Port, usually 389, or 636 with `useSSL`.', 1, 65_535),
  baseDN: requiredText('Entry that contains the users, such as `ou=people,dc=example,dc=com`.'),
  uid: attribute('Attribute with the user name. Without `search`, user entries must be named by it.').default('uid'),
  search: searchSchema
    .meta({
      description: 'Searches the entry of the user at any depth under `baseDN`, and then logs in as that entry.',
      protects: true,
    })
    .optional(),
  useSSL: flag('Uses TLS from the start (`ldaps`). Otherwise the connection switches to TLS (StartTLS).').default(
    false,
  ),
  skipTLS: flag('Does not use TLS, so passwords are sent in cleartext.').default(false),
  insecure: flag('Disables the verification of the server certificate.').default(false),
  serverName: requiredText('Name in the server certificate. Default: `host`.', 253).optional(),
  certBase64: sourced(base64Field('Client certificate as base64-encoded PEM.'), { secrets: true })
    .optional()
    .meta(ofTls),
  keyBase64: sourced(
    base64Field('Private key of the client certificate as base64-encoded PEM.').meta({ secret: true }),
  ).optional(),
  rootCertBase64: sourced(
    base64Field("CAs for the server certificate as base64-encoded PEM. Default: the system's CAs."),
    { secrets: true },
  )
    .optional()
    .meta(ofTls),
  cacheDuration: durationField('How long an answer is cached. `0s` asks for each request.').default('10s'),
});

export type LdapSpec = z.infer<typeof ldapSchema>;

/** Skips values from other sources, which the proxy reads. */
export function checkLdap(spec: LdapSpec, path: string): [string, string][] {
  if (spec.useSSL && spec.skipTLS) {
    return [[path, '`useSSL` and `skipTLS` exclude each other; remove `skipTLS`']];
  }
  if ((spec.search?.bindDN === undefined) !== (spec.search?.bindPassword === undefined)) {
    return [[`${path}.search`, 'only one of `bindDN` and `bindPassword` is set; set both']];
  }
  const { certBase64 = '', keyBase64 = '', rootCertBase64 = '' } = spec;
  const isInline = typeof certBase64 === 'string' && typeof keyBase64 === 'string';
  const certificate = isInline ? decoded(certBase64) : '';
  const key = isInline ? decoded(keyBase64) : '';
  if ((certificate === '') !== (key === '')) {
    return [[`${path}.certBase64`, 'only one of `certBase64` and `keyBase64` is set; set both']];
  }
  const read = readClientMaterial(typeof rootCertBase64 === 'string' ? decoded(rootCertBase64) : '', certificate, key);
  return 'fault' in read ? [[`${path}.${read.field}`, `\`${read.field}\` ${read.fault}`]] : [];
}

function decoded(base64: string): string {
  return Buffer.from(base64, 'base64').toString();
}
