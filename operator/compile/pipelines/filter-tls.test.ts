import { expect, it } from 'vitest';
import { expiringIn } from '#proxy/common/contract/units/expiring.ts';
import { filterTlsPaths } from '#proxy/common/contract/units/filter-tls.ts';
import { walkFields } from '#proxy/common/primitives/schema/shape.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { createCompiler } from '#test/support/extensions.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';

it('knows every place at which a filter has TLS settings of its own', () => {
  const paths = [...filterSchemas.values()]
    .flatMap(({ spec }) => Array.from(walkFields(spec), ({ path }) => /^(.*)\.(?:rootC|c)ertBase64$/.exec(path)?.[1]))
    .filter((path) => path !== undefined && path !== 'mtls');
  expect(new Set(paths)).toEqual(new Set(filterTlsPaths.map((path) => path.join('.'))));
});

const { certificate, key } = testAuthority('a').client('gateway');
const file = Buffer.from(`\uFEFF${key.trim()}${certificate}`, 'utf16le').toString('base64');
const tls = { certBase64: file, keyBase64: file, rootCertBase64: file };
const inSpec = { certBase64: btoa(certificate), keyBase64: btoa(key), rootCertBase64: btoa(certificate) };
const ldap = { host: 'ldap.test', port: 636, baseDN: 'dc=test', uid: 'uid', ...tls };

it.each([
  [
    { kind: 'Proxy', pools: [{ servers: [{ url: 'https://a.test' }] }], mtls: tls },
    { tls: { ca: certificate, certificate, key } },
  ],
  [
    { kind: 'Kafka', backend: ['kafka.test:9093'], topic: { default: 'a' }, tls },
    { filters: [{ spec: { tls: inSpec } }] },
  ],
  [{ kind: 'Validator', basicAuth: { mode: 'LDAP', ldap } }, { filters: [{ spec: { basicAuth: { ldap: inSpec } } }] }],
])('splits one file among the fields of a $kind, and watches its dates', (filter, content) => {
  const compiler = createCompiler({ portMode: 'files' });
  compiler.update([{ type: 'upsert', object: rawObject('Pipeline', 'a', { filters: [{ name: 'a', ...filter }] }) }]);
  const dated = Array.from(compiler.units().values(), ({ unit }) => unit).filter((unit) => expiringIn(unit).length > 0);
  expect(dated).toMatchObject([{ content }]);
  expect(dated.flatMap(expiringIn).map(({ use }) => use)).toEqual(['backend-ca', 'client-certificate']);
});
