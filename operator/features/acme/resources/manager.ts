// AutoCertManager: an account at an ACME server, and the challenges that it may use.

import { z } from 'zod';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { durationField } from '#proxy/common/primitives/schema/duration.ts';
import { flag, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { defaultClassName } from '#operator/resources/class-name.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { entries } from '#operator/resources/references.ts';
import { type Reading, invalidField, isError } from '#operator/resources/validation/finding.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';

const secret = (description: string) => sourced(requiredText(description, 4096).meta({ secret: true }));
const dnsName = (description: string) =>
  requiredText(description, 254)
    .toLowerCase()
    .overwrite((name) => name.replace(/\.$/, ''));

/** Letters, digits and hyphens, in at least two labels, and no IP address. */
export function isCertifiable(name: string): boolean {
  return (
    name.length <= 253 &&
    /^(?:\*\.)?(?:[a-z\d](?:[-a-z\d]{0,61}[a-z\d])?\.)+[a-z](?:[-a-z\d]{0,61}[a-z\d])?$/.test(name)
  );
}

/** DNS providers of Easegress that are refused here, because each needs the client of a vendor's API. */
const unsupportedProviders = [
  'alidns',
  'azure',
  'cloudflare',
  'digitalocean',
  'dnspod',
  'duckdns',
  'google',
  'hetzner',
  'route53',
  'vultr',
];

const isDnsName = (name: string): boolean => /^[\w-]{1,63}(?:\.[\w-]{1,63})*$/.test(name);

const providerSchema = z.strictObject({
  name: z.enum(['rfc2136']).meta({ description: 'Dynamic updates, as BIND, Knot, PowerDNS and others accept them.' }),
  zone: dnsName('Zone that has the TXT records. With a CNAME at `_acme-challenge`, that of its target.').refine(
    isDnsName,
    'a DNS name',
  ),
  nsAddress: requiredText('Server that takes the updates, as `host` or `host:port`.', 300).refine(
    (address) => /^[^/@?#]+$/.test(address) && URL.canParse(`dns://${address}`),
    'a `host` or `host:port`, with an IPv6 address in brackets',
  ),
  keyName: dnsName('Name of the TSIG key.').refine(isDnsName, 'a DNS name'),
  algorithm: z
    .enum(['hmac-sha256', 'hmac-sha384', 'hmac-sha512'])
    .meta({ description: 'Algorithm of the key.' })
    .default('hmac-sha256'),
  secret: secret('The key, in base64.'),
});

const domainSchema = z.strictObject({
  name: dnsName('A host, or a wildcard for one label.').refine(
    isCertifiable,
    'a name such as `shop.example.com` or `*.example.com`',
  ),
  dnsProvider: providerSchema
    .meta({ description: 'Where to put the answer to DNS-01. A wildcard needs it.' })
    .optional(),
});

const managerSchema = z.strictObject({
  className: requiredText('Class of the gateway that uses this manager.', 253).default(defaultClassName),
  email: requiredText("Contact of the account. Creating the object accepts the CA's terms of service.", 254)
    .refine((text) => /^[^\s@,?]+@[^\s@,?]+$/.test(text), 'one address, such as `admin@example.com`')
    .optional(),
  directoryURL: requiredText('Directory of the ACME server.', 2048)
    .refine((url) => URL.parse(url)?.protocol === 'https:', 'a URL that starts with `https://`')
    .default('https://acme-v02.api.letsencrypt.org/directory'),
  ca: sourced(text("Certificates to trust for the ACME server, as PEM. Default: the system's.", 262_144), {
    secrets: true,
  }).optional(),
  profile: requiredText("Profile of the certificates, such as Let's Encrypt's `shortlived`.", 128).optional(),
  externalAccount: z
    .strictObject({ keyID: requiredText('ID of the key.', 1024), hmacKey: secret('The key, in base64url.') })
    .meta({ description: 'External account binding, which commercial CAs require.' })
    .optional(),
  renewBefore: durationField(
    'Renews at least this long before the end, but not in the first half of the lifetime. Default: when the CA suggests it.',
  ).optional(),
  enableHTTP01: flag('Answers challenges on port 80.').default(true),
  enableTLSALPN01: flag('Answers challenges on port 443.').default(true),
  enableDNS01: flag('Answers challenges in DNS, for domains with a `dnsProvider`.').default(true),
  domains: list(domainSchema, 1000, 'The only names to order. Empty: each host of the objects that ask.').default([]),
});

export type ManagerSpec = z.infer<typeof managerSchema>;
export type DnsProvider = z.infer<typeof providerSchema>;

const time = (description: string) => text(description, 32).optional();

export const managerKind = {
  kind: 'AutoCertManager',
  group: 'easegress.megaease.com',
  version: 'v1alpha1',
  plural: 'autocertmanagers',
  singular: 'autocertmanager',
  shortNames: ['egacm'],
  body: 'spec',
  optional: 'no certificate is ordered by ACME',
  feature: 'acme',
  status: 'conditions',
  statusSchema: z
    .strictObject({
      domains: list(
        z.strictObject({
          name: text('Name in the certificate.', 254),
          expireTime: time('End of the current certificate.'),
          nextAttempt: time('When it is renewed, or ordered again.'),
          error: text("Why the last attempt failed, in the CA's words.", 1024).optional(),
        }),
        100,
        'The names with errors, and then those that expire first.',
      ),
    })
    .partial(),
  description: "Gets and renews certificates from Let's Encrypt or another ACME server.",
  schema: managerSchema,
  columns: [
    { name: 'Ready', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].status' },
    { name: 'Reason', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].reason' },
  ],
} as const satisfies ResourceKind;

export function readManager(configured: Mapping): Reading<ManagerSpec> {
  const foreign = entries(configured['domains']).flatMap(({ dnsProvider }, index) => {
    const name = unsupportedProviders.find((known) => known === mappingOf(dnsProvider)['name']);
    const message = `the DNS provider ${name} is not supported; use \`rfc2136\`, or let cert-manager get this certificate and name its Secret in \`certificateRefs\``;
    return name === undefined ? [] : [invalidField(['spec', 'domains', index, 'dnsProvider', 'name'], message)];
  });
  if (foreign.length > 0) return { value: null, findings: foreign };
  const { value, findings } = readFields(managerSchema, configured, { at: ['spec'] });
  return { value: findings.some(isError) ? null : value, findings };
}
