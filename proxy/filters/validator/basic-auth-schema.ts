// Fields of basic authentication.

import { z } from 'zod';
import { text } from '#proxy/common/primitives/schema/fields.ts';
import { namesSource, sourced, type ValueSource } from '#proxy/common/primitives/schema/sourced-text.ts';
import { userLines } from '#proxy/toolkit/credentials/passwords/user-file.ts';
import { customDataSource } from '#proxy/toolkit/shared-data/custom-data.ts';
import { checkLdap, ldapSchema } from './ldap/ldap-schema.ts';
import { checkUsers, passwordsInData, passwordsInFile } from './user-lists.ts';

export const sourceOfFile = (file: string): ValueSource | null => (file === '' ? null : { file });

/** Passwords come from a Secret, even if they are hashed. */
export const sourceOfPrefix = (prefix: string) => customDataSource(prefix, 'secretKeyRef');

export const defaultRealm = 'Restricted';

export const basicAuthSchema = z.strictObject({
  mode: z
    .enum(['FILE', 'ETCD', 'LDAP'])
    .meta({
      description: 'Source of the users: `FILE` for `users` or `userFile`, `ETCD` for `etcdPrefix`, `LDAP` for `ldap`.',
    })
    .default('FILE'),
  users: sourced(
    text('Users in the format of `htpasswd`: one `name:hash` per line.', 1_048_576).meta({
      secret: true,
      admits: passwordsInFile,
    }),
  ).optional(),
  userFile: namesSource(
    text(
      'Path of a file in this format, absolute or relative to the manifest. Only available in a folder of manifests.',
      4096,
    ).meta({ admits: passwordsInFile }),
    sourceOfFile,
  ).optional(),
  etcdPrefix: namesSource(
    text(
      'Custom data with the users. `credentials/` stands for the key `credentials` of the Secret `custom-data`.',
    ).meta({ admits: passwordsInData }),
    sourceOfPrefix,
  ).optional(),
  realm: text('Name that browsers show when they ask for a password. If it is empty, they do not ask.', 128)
    .refine((realm) => /^[ !#-[\]-~]*$/.test(realm), { error: 'an ASCII text without quotes and backslashes' })
    .default(defaultRealm)
    .meta({ restricts: false }),
  ldap: ldapSchema.meta({ description: 'Directory that checks the passwords.' }).optional(),
});

export type BasicAuthSpec = z.infer<typeof basicAuthSchema>;

const fieldsOf = { FILE: ['users', 'userFile'], ETCD: ['etcdPrefix'], LDAP: ['ldap'] } as const;

/** Where Easegress looks for users if a spec names only the mode. */
export function withDefaultUsers(configured: unknown): unknown {
  if (typeof configured !== 'object' || configured === null) return configured;
  const spec: Readonly<Record<string, unknown>> = { ...configured };
  const sources = Object.values(fieldsOf).flat();
  if ('users' in spec || sources.some((field) => (spec[field] ?? '') !== '')) return configured;
  if (spec['mode'] === 'ETCD') return { ...spec, etcdPrefix: 'credentials/' };
  return spec['mode'] === 'FILE' ? { ...spec, userFile: '/etc/apache2/.htpasswd' } : configured;
}

export function checkBasicAuth(spec: BasicAuthSpec): [path: string, message: string, code?: 'SuspiciousValue'][] {
  const path = 'basicAuth';
  const { mode, users = '', ldap } = spec;
  const allowed: readonly string[] = fieldsOf[mode];
  const configured = Object.values(fieldsOf)
    .flat()
    .filter((field) => (spec[field] ?? '') !== '');
  const stray = configured.find((field) => !allowed.includes(field));
  if (stray !== undefined) {
    const right = Object.entries(fieldsOf).find(([, fields]) => (fields as readonly string[]).includes(stray))?.[0];
    return [
      [`${path}.${stray}`, `\`${stray}\` is for \`mode: ${right}\`, and the mode is ${mode}; correct one of them`],
    ];
  }
  if (configured.length > 1)
    return [[path, '`users` and `userFile` exclude each other; keep the one that has the users']];
  if (configured.length === 0)
    return [[path, `there are no users; set ${allowed.map((field) => `\`${field}\``).join(' or ')}`]];
  if (ldap !== undefined) return checkLdap(ldap, `${path}.ldap`);
  if (typeof users !== 'string') return [];
  return checkUsers(userLines(users)).map(([message, ...code]) => [`${path}.users`, `\`users\` ${message}`, ...code]);
}
