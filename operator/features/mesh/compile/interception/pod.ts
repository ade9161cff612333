// The units of one sidecar that intercepts: its two listeners, and for each port of its Pod who may call it. If several
// entries of ServiceMeshes guard a port, the strictest mode applies, and a caller needs the consent of one of them.

import { emit, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { gatewayId } from '#proxy/common/contract/mesh-identity.ts';
import { podMember, sidecarAudience, sidecarListener } from '#proxy/common/contract/sidecar.ts';
import { fallbackPort, type PortPolicy, type PortProtocol } from '#proxy/common/contract/units/mesh-unit.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { forbiddenPart, meshUnit, unitName } from '#proxy/common/contract/units/names.ts';
import { answer, compileFilters, type MeshFilter, transparent } from '../pipeline.ts';
import { incomingPaths } from '../security.ts';
import { listenerContent } from '../sidecar.ts';
import { networksCell } from './addresses.ts';
import {
  claimed,
  exposedPorts,
  guardsOf,
  meshSettings,
  podProtocols,
  servicesOf,
  type SidecarPod,
} from './workloads.ts';

/** Key: the object key of the Pod. */
export const podCell: CellKind<Output> = {
  name: 'mesh-pod',
  level: levels.sidecars,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'SidecarPod'> | null;
    if (parsed?.object == null) return { units: [], diagnostics: [] };
    const { object: pod, source } = parsed;
    const { account, addresses, explicit } = pod.spec;
    if (explicit !== undefined || addresses.length === 0) return { units: [], diagnostics: [] };
    read.hold(networksCell, '');
    const member = { namespace: pod.namespace, name: podMember(pod.name) };
    const audience = sidecarAudience(member);
    const ports = [...podProtocols(read, pod)].map(([port, protocol]) => ({
      port,
      ...compilePort(read, { pod, source, port, protocol }),
    }));
    const others = compilePort(read, { pod, source, port: fallbackPort, protocol: 'tcp' });
    const units = [...ports, others].flatMap((port) => port.units);
    const rules = units.flatMap(({ unit }) => (unit.kind === 'rule' ? unit.name : []));
    const owner = ownerContent(sidecarListener(member, 'incoming'), { rank: 0, createdAt: '', key: audience }, rules);
    const services = servicesOf(read, pod);
    const content = {
      type: 'pod' as const,
      audience,
      services,
      workload: services[0] ?? account,
      addresses,
      ports: Object.fromEntries(ports.map(({ port, policy }) => [port, policy])),
      otherPorts: others.policy,
    };
    // With the ServiceMeshes as sources of the Pod's unit, they are only `Programmed` once this sidecar enforces them.
    const meshes = Array.from(
      read.get(meshSettings, pod.namespace)?.entries() ?? [],
      ([, { object }]) => read.get(objects, object)?.source ?? [],
    );
    // Redirected connections arrive over IPv4 and IPv6, and the sidecar applies the mode of each port itself.
    const listeners = (['incoming', 'outgoing'] as const).map((side) => {
      const listener = {
        ...listenerContent(audience, side),
        address: '',
        meshTls: 'permissive',
      } as const;
      return emit('listener', sidecarListener(member, side), listener, [source]);
    });
    return {
      units: [
        emit('mesh', unitName('mesh', 'pod', pod.namespace, pod.name), content, [source, ...meshes.flat()]),
        emit('owner', unitName('owner', audience, 'incoming'), { ...owner, semantics: 'ordered' }, [source]),
        ...listeners,
        ...units,
      ],
      diagnostics: [],
    };
  },
};

interface PodPort {
  readonly pod: SidecarPod;
  readonly source: Source;
  /** `fallbackPort` stands for all ports that no container or Service declares. */
  readonly port: number;
  readonly protocol: PortProtocol;
}

function compilePort(
  read: Reader,
  { pod, source, port, protocol }: PodPort,
): { policy: PortPolicy; units: CompiledUnit[] } {
  const { claims, mode } = guardsOf(read, pod, port);
  const isFallback = port === fallbackPort;
  const hasRule = protocol !== 'tcp' || isFallback;
  const key = `${pod.namespace}/${podMember(pod.name)}/incoming/${port}`;
  const exposed = exposedPorts(read, pod).find((each) => each.port === port);
  const title = `${pod.namespace}/${exposed?.service ?? pod.spec.account}`;
  // The application listens on the address family of its Service.
  const { addresses } = pod.spec;
  const host = addresses.find((address) => address.includes(':') === exposed?.isIpv6) ?? addresses[0] ?? '';
  // For `fallbackPort`, the sidecar connects to the port that the caller dialled. The 1 only satisfies the schema.
  const servers = [
    { scheme: 'http' as const, host, port: isFallback ? 1 : port, path: '', weight: -1, keepHost: true, tags: [] },
  ];
  const units: CompiledUnit[] = [];
  const pipeline = (suffix: string, filters: readonly MeshFilter[]): string | null => {
    if (!hasRule) return null;
    const made = compileFilters(read, filters, { key: `${key}${suffix}`, title: `${title}#incoming${suffix}`, source });
    for (const compiled of made.units) {
      const { kind, name, content } = compiled.unit;
      units.push(kind === 'upstream' ? emit(kind, name, { ...content, ...transparent, servers }, [source]) : compiled);
    }
    return made.name;
  };
  const [limits] = protocol === 'tcp' ? [] : claims.flatMap(({ service }) => service.resilience?.rateLimiter ?? []);
  const application = pipeline('', [
    ...(limits === undefined ? [] : [{ name: 'rateLimiter', kind: 'RateLimiter', fields: limits } as const]),
    { name: 'proxy', kind: 'Proxy', fields: { pools: [{}], serverMaxBodySize: -1 } },
  ]);
  let refusal: string | null = null;
  const forbidden = (): string | null =>
    protocol === 'tcp'
      ? null
      : (refusal ??= pipeline(`/${forbiddenPart}`, [
          answer(403, `Service ${title} does not allow this caller to use this method and path.`),
        ]));
  // An invalid ServiceMesh may be meant to guard this Pod, so no sidecar is admitted.
  const isClosed = claimed(read, meshSettings, pod.namespace).some(
    ({ object }) => read.get(objects, object)?.object === null,
  );
  const lists: PathContent[][] =
    claims.length === 0
      ? [[{ ...openPath, pipeline: application, ...(isClosed && { callers: [gatewayId] }) }]]
      : claims.map((claim) => incomingPaths(read, { ...claim, mode }, { application, forbidden }));
  // Each list is [unrestricted callers, ...rules for restricted callers, refusal]. The refusals go last in the merged
  // list, so that one entry of a ServiceMesh cannot refuse a call that another allows.
  const unlimited = lists.flatMap((list) => list.slice(0, 1));
  const restricted = [
    ...lists.flatMap((list) => list.slice(1, -1)),
    ...lists.flatMap((list) => list.slice(1).slice(-1)),
  ];
  // The rule of `fallbackPort` admits exactly the callers who could also open opaque TCP.
  const paths = isFallback ? unlimited : [...unlimited, ...restricted];
  if (hasRule) {
    units.push(
      emit('rule', meshUnit('rule', key), { hosts: [{ kind: 'exact', value: String(port) }], ipFilter: null, paths }, [
        source,
      ]),
    );
  }
  const admitted = unlimited.some(({ callers }) => callers === undefined)
    ? null
    : unlimited.flatMap(({ callers = [] }) => callers);
  const limited = limits !== undefined;
  // Opaque TCP would bypass the rate limit.
  const tcpCallers = limited && protocol === 'http' ? [gatewayId] : admitted;
  return { policy: { protocol, strict: mode === 'strict', tcpCallers, limited }, units };
}
