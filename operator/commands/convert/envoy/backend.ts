// A Backend of Envoy Gateway becomes a Pipeline with a Proxy. It is converted whole or not at all, because a lost TLS
// setting would send requests unencrypted or to an unverified server.

import { isDeepStrictEqual } from 'node:util';
import type { ObjectKey, RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { Field } from './field.ts';
import type { Converted, Part, Scope, Section, Step } from './sections.ts';

export const backendSections: readonly Section[] = [{ path: '', protects: true, convert: proxyOf }];

export function tlsPolicyOf(
  { kind, namespace, name }: ObjectKey,
  objects: readonly RawObject[],
): RawObject | undefined {
  return objects.find(
    (one) =>
      one.kind === 'BackendTLSPolicy' &&
      one.namespace === namespace &&
      mappingsIn(one.spec['targetRefs']).some((target) => target['kind'] === kind && target['name'] === name),
  );
}

function proxyOf(spec: Field, { object, objects }: Scope): Part {
  spec.at('type').accept('Endpoints');
  spec.at('fallback').flag();
  const policy = tlsPolicyOf({ ...object, kind: 'Backend' }, objects);
  const validation = new Field(policy?.spec['validation']);
  const hasTls = validation.isSet || spec.at('tls').isSet;
  const mtls = { ...trustOf(spec.at('tls'), 'sni'), ...(validation.isSet && trustOf(validation, 'hostname')) };
  if (validation.leaves().some(({ outcome }) => outcome.state !== 'carried'))
    spec.at('endpoints').refuse(`BackendTLSPolicy ${policy?.name} has more than a hostname and one CA`);
  const endpoints = spec.at('endpoints').items();
  const servers = endpoints.map((endpoint) => {
    endpoint.at('zone').skip('the servers of a Pipeline have no zones');
    const address = endpoint.at('ip.address').text();
    const host = endpoint.at('fqdn.hostname').text() ?? (address?.includes(':') ? `[${address}]` : address);
    const port = endpoint.at('fqdn.port').number() ?? endpoint.at('ip.port').number();
    return { url: `${hasTls ? 'https' : 'http'}://${host}:${port}`, keepHost: true };
  });
  const isHttp2 = spec.at('appProtocols').list()?.includes('gateway.envoyproxy.io/h2c');
  const pools = [{ servers, protocol: isHttp2 ? 'http2' : undefined }];
  return {
    steps: [{ filter: { name: 'proxy', kind: 'Proxy', pools, mtls: hasTls ? mtls : undefined } }],
    difference: 'BackendPolicies and the timeouts of routes do not apply to its Pipeline; set them in the pool',
  };
}

/** The steps of a converted Backend, changed so that servers with a DNS name get that name in `Host`. */
export function withOwnHost(steps: readonly Step[]): Step[] {
  return steps.map(({ filter }) => {
    const pools = mappingsIn(filter['pools']).map((pool) => ({
      ...pool,
      servers: mappingsIn(pool['servers']).map(({ url }) => ({ url })),
    }));
    return { filter: pools.length === 0 ? filter : { ...filter, pools } };
  });
}

/**
 * The steps of a converted Backend, with the servers of the `fallbacks` as the standby of its pool. Null if the
 * Backends need different protocols or TLS settings, because a pool and its standby share those settings.
 */
export function withStandby(steps: readonly Step[], fallbacks: readonly (readonly Step[])[]): Step[] | null {
  const filters = [steps, ...fallbacks].flat().map(({ filter }) => filter);
  const [main, ...others] = filters.flatMap((filter) => mappingsIn(filter['pools']));
  const [mtls, ...otherTls] = filters.flatMap((filter) => filter['mtls'] ?? []);
  const [filter] = filters;
  const fits =
    filters.every(({ kind }) => kind === 'Proxy') &&
    others.every(({ protocol }) => protocol === main?.['protocol']) &&
    otherTls.every((one) => isDeepStrictEqual(one, mtls));
  if (filter === undefined || !fits) return null;
  const standby = { servers: others.flatMap(({ servers }) => servers) };
  return [{ filter: { ...filter, pools: [{ ...main, standby }], mtls } }];
}

export function isFallback({ object }: Converted): boolean {
  return object.spec['fallback'] === true;
}

function trustOf(tls: Field, nameField: string): Mapping {
  tls.at('wellKnownCACertificates').accept('System');
  const ca = tls.at('caCertificateRefs').first();
  ca.at('group').accept('');
  const source = ca.at('kind').choice({ Secret: 'secretKeyRef', ConfigMap: 'configMapKeyRef' });
  return {
    serverName: tls.at(nameField).text(),
    insecureSkipVerify: tls.at('insecureSkipVerify').flag() || undefined,
    rootCertBase64: source && { valueFrom: { [source]: { name: ca.at('name').text(), key: 'ca.crt' } } },
  };
}
