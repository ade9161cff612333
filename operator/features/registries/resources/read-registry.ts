import { type Finding, isError, type Reading } from '#operator/resources/validation/finding.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';
import { registryTypes, serviceRegistrySchema, type ServiceRegistrySpec } from './service-registry.ts';

export function readRegistry(configured: Readonly<Record<string, unknown>>): Reading<ServiceRegistrySpec> {
  const { value, findings } = readFields(serviceRegistrySchema, configured, { at: ['spec'] });
  const all = value === null ? findings : [...findings, ...misfits(value, configured)];
  return { value: value === null || all.some(isError) ? null : withNacosDefaults(value), findings: all };
}

/** The console of Nacos 2 shows an empty ID for `public`, but its gRPC API treats that as another namespace. */
function withNacosDefaults(spec: ServiceRegistrySpec): ServiceRegistrySpec {
  const { namespace, group } = spec.nacos;
  return { ...spec, nacos: { ...spec.nacos, namespace: namespace || 'public', group: group || 'DEFAULT_GROUP' } };
}

function misfits(spec: ServiceRegistrySpec, configured: Readonly<Record<string, unknown>>): Finding[] {
  const { type, auth, tls, endpoints, announce } = spec;
  const found: Finding[] = [];
  const add = (message: string, ...path: (string | number)[]): void => {
    found.push({ code: 'InvalidField', path: ['spec', ...path], message });
  };
  for (const other of registryTypes) {
    if (other === type || (configured[other] ?? null) === null) continue;
    add(`\`${other}\` has no effect with \`type: ${type}\`; remove it or correct \`type\``, other);
  }
  for (const [index, endpoint] of endpoints.entries()) {
    if (type === 'dns' && /[/?]/.test(endpoint)) {
      add('a DNS server has no URL; write `host:port`, such as `10.0.0.2:53`', 'endpoints', index);
    } else if (type !== 'http' && endpoint.includes('?')) {
      add(
        `\`type: ${type}\` takes no query in its URL; remove the query, and put credentials into \`auth\``,
        'endpoints',
        index,
      );
    }
  }
  if (announce.length > 0 && (type === 'dns' || type === 'http')) {
    add(`\`type: ${type}\` can only be read; remove \`announce\``, 'announce');
  }
  if (type === 'dns') {
    const unsupported = (['auth', 'tls'] as const).filter((field) => spec[field] !== undefined);
    for (const field of unsupported)
      add(`\`type: dns\` sends plain DNS queries, so it cannot apply \`${field}\`; use another type`, field);
    return found;
  }
  if (auth?.token !== undefined && type !== 'consul' && type !== 'http') {
    add(`\`type: ${type}\` takes no token; use \`username\` and \`password\``, 'auth', 'token');
  }
  if (type === 'http' && auth?.token !== undefined && auth.username !== undefined) {
    add('`token` and `username` both set the header `Authorization`; keep one of them', 'auth');
  }
  if ((auth?.username === undefined) !== (auth?.password === undefined)) {
    add('only one of `username` and `password` is set; set both', 'auth');
  }
  if ((tls?.certificate === undefined) !== (tls?.key === undefined)) {
    add('only one of `certificate` and `key` is set; set both', 'tls');
  }
  const plain = endpoints.findIndex((endpoint) => /^http:\/\//i.test(endpoint));
  if (tls !== undefined && plain !== -1) {
    // A query may contain a key.
    add(
      `${endpoints[plain]?.split('?')[0]} does not use TLS, although \`tls\` is set; use \`https://\``,
      'endpoints',
      plain,
    );
  }
  if (tls?.insecureSkipVerify === true) {
    const message = 'the certificate of the registry is not verified; remove `insecureSkipVerify`, and set `ca`';
    found.push({ code: 'TlsNotVerified', path: ['spec', 'tls', 'insecureSkipVerify'], message });
  }
  return found;
}
