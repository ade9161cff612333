// `easegress explain --from` for a caller whose sidecar intercepts. The host stands for the address of its Service.

import { withStatus } from '#proxy/common/contract/reports/explanation.ts';
import { type Explain, hostOf, type ListenerAnswer, type Request } from '#operator/admin/explain/request.ts';
import { serviceSchema } from '#operator/resources/builtin/service.ts';
import { noMetadata, type RawObject } from '#operator/resources/object.ts';
import { workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { type MeshServiceName, podMember, sidecarListener } from '#proxy/common/contract/sidecar.ts';
import type { MeshPart } from '#proxy/common/contract/units/mesh-unit.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { lastPartOfUnit, parseMeshUnit, unitName, meshUnit } from '#proxy/common/contract/units/names.ts';
import { portHost } from './compile/interception/service.ts';
import { meshLabel } from './resources/pod.ts';
import { readServiceMesh } from './resources/read-service-mesh.ts';
import { accountsOf, type MeshService } from './resources/service-mesh.ts';
import { sidecarPodKind, type SidecarPodSpec } from './resources/sidecar-pod.ts';

export type Units = ReadonlyMap<string, AnyUnit>;

export interface Call {
  /** The value of `--from`. */
  readonly from: string;
  readonly request: Request;
  readonly objects: readonly RawObject[];
}

type Pod = MeshPart<'pod'> & Pick<RawObject, 'namespace' | 'name'> & { readonly spec: SidecarPodSpec };

/** Files have no Pods. So each Service of a labelled namespace gets one, with the ServiceAccount that a ServiceMesh expects. */
export function assumedPods(objects: readonly RawObject[], className: string | undefined): RawObject[] {
  const labelled = new Set(
    objects.flatMap(({ kind, name, labels }) => (kind === 'Namespace' && labels[meshLabel] === 'enabled' ? name : [])),
  );
  return objects.flatMap(({ kind, namespace, name, spec }) => {
    const service = kind === 'Service' && labelled.has(namespace) ? serviceSchema.safeParse(spec).data : undefined;
    if (service === undefined) return [];
    const [account] = accountsOf(configuredService(objects, { namespace, name }) ?? { name });
    const ports = service.ports.flatMap(({ targetPort, port }) =>
      typeof targetPort === 'string' ? { name: targetPort, port } : [],
    );
    const pod = { className, account, ports, addresses: ['192.0.2.1'] };
    return { ...noMetadata, kind: sidecarPodKind.kind, namespace, name, labels: service.selector, spec: pod };
  });
}

/** Null unless `from` is an intercepted Pod, or a Service of one. */
export function askIntercepting(
  units: Units,
  { from, request, objects }: Call,
  explain: Explain,
): ListenerAnswer[] | null {
  const pods = podsIn(units, objects);
  const callers = pods.filter((pod) =>
    [pod.name, ...pod.services].some((name) => from === name || from === `${pod.namespace}/${name}`),
  );
  const [caller] = callers;
  if (caller === undefined) return null;
  if (callers.some(({ namespace }) => namespace !== caller.namespace)) {
    throw new SettingsError(
      `--from: ${JSON.stringify(from)} is in several namespaces; use one such as ${caller.namespace}/${from}`,
    );
  }
  const { place, method, ip } = request;
  const port = place.port ?? (place.scheme === 'https' ? 443 : 80);
  const url = `${place.scheme ?? 'http'}://${place.host}:${port}${place.target}`;
  const headers = request.headers.filter(([name]) => name.toLowerCase() !== 'host');
  const question = { method, authority: hostOf(request), target: place.target, scheme: 'http', headers, ip } as const;
  const ask = (seen: Units, listener: string, owner: string, rule: string): ListenerAnswer => ({
    url,
    ...explain(withOnlyRule(seen, { listener, owner, rule }), listener, question),
  });
  const outgoing = sidecarListener({ ...caller, name: podMember(caller.name) }, 'outgoing');
  const relayed = (answer: string, status: number | null = null): ListenerAnswer => ({
    ...ask(units, outgoing, '', ''),
    status,
    answer,
    isRelayed: true,
  });
  const id = workloadId(caller.namespace, caller.spec.account);
  const [name = '', namespace = caller.namespace, zone = 'svc'] = place.host.toLowerCase().split('.');
  const service = zone === 'svc' ? `${namespace}/${name}` : '';
  const host = [caller.namespace, '']
    .map((own) => portHost(service, port, own))
    .find((one) => units.has(meshUnit('rule', 'to', one)));
  const sent =
    host === undefined || place.scheme === 'https'
      ? null
      : ask(units, outgoing, meshUnit('owner', 'to', host), meshUnit('rule', 'to', host));
  const via = parseMeshUnit('pipeline', sent?.pipeline?.name ?? '');
  const isOfPort = via?.side === 'outgoing' && via.rest.length === 2 && /^\d+$/.test(via.rest[1] ?? '');
  const backend = isOfPort ? { service: `${via.namespace}/${via.rest[0]}`, port: via.rest[1] } : null;
  if (sent !== null && backend === null) return [sent];
  // The DNS name of a StatefulSet's Pod is that of its Service, with the Pod's name in front.
  const ofPod = pods.find(
    (pod) =>
      pod.name === name &&
      pod.services.includes(namespace) &&
      pod.namespace === (zone === 'svc' ? caller.namespace : zone),
  );
  const dialled = ofPod ?? pods.find(({ addresses }) => addresses.includes(place.host));
  const receiver =
    dialled !== undefined
      ? { pod: dialled, port }
      : receiverOf(pods, objects, backend?.service ?? service, Number(backend?.port ?? port));
  if (receiver === null || receiver.pod.spec.skippedPorts.includes(receiver.port)) {
    return [
      sent ??
        relayed(`unchanged: no sidecar serves ${place.host}:${port}, so the mesh does not encrypt the connection`),
    ];
  }
  const { pod } = receiver;
  const member = `${pod.namespace}/${podMember(pod.name)}`;
  const rule = meshUnit('rule', member, 'incoming', receiver.port);
  const title = `port ${receiver.port} of ${pod.namespace}/${pod.workload}`;
  const before = sent === null ? [] : [sent];
  if (!units.has(rule) || place.scheme === 'https') {
    const isAdmitted = (pod.ports[receiver.port] ?? pod.otherPorts).tcpCallers?.includes(id) ?? true;
    return [
      ...before,
      isAdmitted
        ? relayed(`opaque TCP: the sidecars relay it to ${title}`)
        : relayed(`refused: ${title} admits no opaque TCP from ${id}`, 403),
    ];
  }
  const received = ask(
    asSeenBy(units, rule, id),
    meshUnit('listener', member, 'incoming'),
    meshUnit('owner', member, 'incoming'),
    rule,
  );
  if (received.pipeline === null)
    return [...before, { ...received, answer: withStatus(404, `${title} does not admit ${id}`) }];
  if (lastPartOfUnit(received.pipeline.name) !== 'forbidden') return [...before, received];
  return [
    ...before,
    { ...received, status: 403, answer: withStatus(403, `${title} does not let ${id} use this method and path`) },
  ];
}

function podsIn(units: Units, objects: readonly RawObject[]): Pod[] {
  return objects.flatMap(({ kind, namespace, name, spec }) => {
    const unit = kind === sidecarPodKind.kind ? units.get(unitName('mesh', 'pod', namespace, name)) : undefined;
    if (unit?.kind !== 'mesh' || unit.content.type !== 'pod') return [];
    return { ...unit.content, namespace, name, spec: sidecarPodKind.schema.parse(spec) };
  });
}

/** Some Pod behind a port of the Service `namespace/name`, and the port there. */
function receiverOf(
  pods: readonly Pod[],
  objects: readonly RawObject[],
  service: string,
  number: number,
): { pod: Pod; port: number } | null {
  const pod = pods.find(({ namespace, services }) => services.some((name) => `${namespace}/${name}` === service));
  const object = objects.find(({ kind, namespace, name }) => kind === 'Service' && `${namespace}/${name}` === service);
  const spec = serviceSchema.safeParse(object?.spec).data;
  const configured =
    spec?.clusterIPs[0] === 'None' ? { targetPort: number } : spec?.ports.find(({ port }) => port === number);
  if (pod === undefined || configured === undefined) return null;
  const { targetPort = number } = configured;
  const port =
    typeof targetPort === 'number' ? targetPort : pod.spec.ports.find(({ name }) => name === targetPort)?.port;
  return port === undefined ? null : { pod, port };
}

/** A sidecar selects the rule by the dialled address, whereas the router's explanation goes by the host. */
function withOnlyRule(units: Units, names: Readonly<Record<'listener' | 'owner' | 'rule', string>>): Units {
  const [owner, rule] = [units.get(names.owner), units.get(names.rule)];
  if (owner?.kind !== 'owner' || rule?.kind !== 'rule') return units;
  return new Map(units)
    .set(owner.name, { ...owner, content: { ...owner.content, listener: names.listener, rules: [rule.name] } })
    .set(rule.name, { ...rule, content: { ...rule.content, hosts: [] } });
}

export function configuredService(
  objects: readonly RawObject[],
  { namespace, name }: MeshServiceName,
): MeshService | undefined {
  return objects
    .filter((object) => object.kind === 'ServiceMesh' && object.namespace === namespace)
    .toSorted((a, b) => (`${a.createdAt} ${a.name}` < `${b.createdAt} ${b.name}` ? -1 : 1))
    .flatMap(({ spec }) => readServiceMesh(spec).value?.services ?? [])
    .find((service) => service.name === name);
}

/** Keeps the paths that are available to the caller, because the router's explanation ignores certificates. */
export function asSeenBy(units: Units, name: string, id: string): Units {
  const rule = units.get(name);
  if (rule?.kind !== 'rule') return units;
  const paths = rule.content.paths.flatMap(({ callers, ...path }) => (callers?.includes(id) === false ? [] : [path]));
  return new Map(units).set(name, { ...rule, content: { ...rule.content, paths } });
}
