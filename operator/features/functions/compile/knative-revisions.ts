// Where proxies send the calls of a function with `runtime: knative`. Knative gives the function and each of its tags a host,
// which leads to Knative's ingress. If that is this gateway, a second hop would lose the client's address and scheme, because
// the private gateway trusts no Pod. So the splits of the Knative Ingress are called directly, as for a DomainMapping.

import { requestAdaptorSchema } from '#proxy/filters/schemas.ts';
import { type KnativeBackend, knativeProtocol, knativeRoutes } from '#operator/dialects/knative/routes.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { portNamed } from '#operator/compile/tenancy/references.ts';

/** `pool`: fields that all pools get. */
export function knativeRevisions(read: Reader, { namespace, name, spec }: TypedObject<'FunctionSpec'>, pool: object) {
  // The Ingress is named after its Knative Service. Ingresses of other classes are not parsed.
  const ingress = find(read, 'KnativeIngress', namespace, name)?.object ?? null;
  const rules = ingress === null ? [] : knativeRoutes(ingress.spec, namespace).rules;
  const at = (label: string) => {
    const host = `${label}.${namespace}.${spec.knative.hostSuffix}`;
    // Other paths are for ACME challenges, and for the header that names a tag, which the filter reads itself.
    const path = rules
      .flatMap(({ hosts, paths }) => (hosts.includes(host) ? paths : []))
      .find(({ prefix, conditions }) => prefix === '' && Object.keys(conditions).length === 0);
    const backends = path?.backends ?? [];
    const splits = backends.flatMap((backend) => splitOf(read, namespace, backend, pool) ?? []);
    const isComplete = splits.length > 0 && new Set(splits.map((split) => split.name)).size === backends.length;
    return {
      name: label,
      pool: { ...pool, servers: [{ url: `http://${host}` }] },
      knative: { host, splits: isComplete ? splits : [] },
    };
  };
  const tags = spec.traffic.flatMap(({ tag }) => tag ?? []);
  return [{ ...at(name), percent: 100 }, ...tags.map((tag) => ({ ...at(`${tag}-${name}`), percent: 0, tags: [tag] }))];
}

/** Null for anything but the plain Service of a revision. The Knative Ingress reports what is wrong with it. */
function splitOf(read: Reader, namespace: string, backend: KnativeBackend, pool: object) {
  const { service: name, port, percent, headers, host } = backend;
  const service = find(read, 'Service', namespace, name)?.object?.spec;
  if (service === undefined || service.type === 'ExternalName' || host !== '') return null;
  const isAscii = Object.values(headers).every((value) => /^[ -~]*$/.test(value));
  if (!isAscii || !requestAdaptorSchema.spec.safeParse({ header: { set: headers } }).success) return null;
  const portName = portNamed(service, port)?.name;
  if (portName === undefined || portName === 'https') return null;
  return { name, percent, headers, pool: { ...pool, service: { name, port }, ...knativeProtocol(portName) } };
}
