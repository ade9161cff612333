// Endpoints units of a mesh service: one for its regular instances and one for each canary. A canary without instances
// uses the regular instances, so that falling back is a live change too. Callers that intercept have such units for each
// port of a Service. Other callers only know one port.

import { announcedInstanceLabel, sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import type { EndpointsContent } from '#proxy/common/contract/units/units.ts';
import type { EndpointSliceSpec } from '#operator/resources/builtin/endpoint-slice.ts';
import { meshUnit } from '#proxy/common/contract/units/names.ts';
import type { MeshCanary } from '../resources/service-mesh.ts';
import { digest, emit, type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { addressesOf, distributionOf, portIn } from '#operator/compile/upstreams/endpoints.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { find, serviceSlices } from '#operator/compile/engine/inputs.ts';
import { writtenBy } from '#operator/compile/tenancy/addresses.ts';
import { canariesOf, meshService } from './claims.ts';
import { podLabels } from './pods.ts';
import { portsWith } from '#operator/compile/tenancy/references.ts';
import type { MeshPart } from '#proxy/common/contract/units/mesh-unit.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import {
  claimed,
  entranceOf,
  guardsOf,
  intercepts,
  protocolOf,
  serviceClaim,
  sidecarPodOf,
} from './interception/workloads.ts';

type Labels = Readonly<Record<string, string>>;

/** A slice with one endpoint, whose port is the one to connect to. */
type Instance = EndpointSliceSpec & {
  readonly outside?: true;
  readonly labels: Labels;
  readonly meshId?: string | undefined;
  readonly hasSidecar: boolean;
  readonly isStrict?: boolean;
};

/** `key`: as for targetCell. */
export function membersName(key: string, canary?: MeshCanary): string {
  return meshUnit('endpoints', key, ...(canary === undefined ? ['main'] : ['canary', canary.name]));
}

export function selects({ selector }: MeshCanary, service: string): boolean {
  return selector.matchServices.includes(service);
}

/** Key: as for targetCell. */
export const membersCell: CellKind<Output> = {
  name: 'mesh-members',
  level: levels.objects,
  same: sameOutput,
  compute(key, read) {
    const [namespace = '', name = '', subset = name, port] = key.split('/');
    const claim = (port === undefined ? meshService : serviceClaim)(read, namespace, name);
    if (claim === null) return { units: [], diagnostics: [] };
    const canaries = canariesOf(read, namespace).flatMap(({ canary }) => (selects(canary, name) ? [canary] : []));
    const object = find(read, 'Service', namespace, subset)?.object;
    const service = object?.spec;
    const wanted = { ...sidecarPort, distribution: distributionOf(object) };
    const all = instancesOf(read, key);
    const ids = new Map(all.map(({ endpoints, meshId }) => [endpoints[0]?.addresses[0], meshId]));
    const affinity = port !== undefined && service?.sessionAffinity === 'ClientIP' && ({ affinity: 'client' } as const);
    const addresses = (instances: readonly Instance[]): EndpointsContent['addresses'] =>
      addressesOf(instances, wanted, service?.ipFamilies[0] ?? '').map((address) => {
        const meshId = ids.get(address.ip);
        return meshId === undefined ? address : { ...address, meshId };
      });
    const unit = (listed: EndpointsContent['addresses'], canary?: MeshCanary) => {
      const source = { origin: claim.source.origin, inputs: digest(listed) };
      return emit('endpoints', membersName(key, canary), { scheme: 'http', ...affinity, addresses: listed }, [source]);
    };
    const ordinary = addresses(all.filter((instance) => !canaries.some((canary) => belongsTo(canary, instance))));
    const ofCanaries = canaries.map((canary) => {
      const own = addresses(all.filter((instance) => belongsTo(canary, instance)));
      return unit(canary.fallback && !own.some(({ ready }) => ready) ? ordinary : own, canary);
    });
    return { units: [unit(ordinary), ...ofCanaries], diagnostics: [] };
  },
};

const incoming = { name: '', port: sidecarPorts.incoming, protocol: 'TCP', appProtocol: '' };
const sidecarPort = { port: incoming, ports: [incoming] };

/**
 * Whether sidecars intercept in a namespace; the empty key means any namespace. This is a cell of its own, so that the
 * cells that read it are not recomputed for each new Pod.
 */
export const interceptsCell: CellKind<boolean> = {
  name: 'mesh-intercepts',
  level: levels.lookups,
  same: Object.is,
  compute: (namespace, read) => intercepts(read, namespace),
};

type Coverage = Pick<MeshPart<'summary'>, 'encrypted' | 'refusesCleartext' | 'withoutSidecar'> & {
  readonly meshedPorts: readonly number[];
};

/** Which Pods and ports of a Service have sidecars and mutual TLS. Key: `namespace/name`. */
export const coverageCell: CellKind<Coverage> = {
  name: 'mesh-coverage',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const ports = portsWith('TCP', find(read, 'Service', namespace, name)?.object?.spec.ports ?? []).map(
      ({ port }) => ({
        port,
        instances: instancesOf(read, `${key}/${name}/${port}`),
      }),
    );
    const all = ports.flatMap(({ instances }) => instances);
    const plain = all.filter(({ meshId }) => meshId === undefined).length;
    const endpoints = claimed(read, serviceSlices, key).flatMap((slice) => slice.endpoints);
    const lacking = endpoints
      .filter((endpoint) => endpoint.conditions.ready && sidecarPodOf(read, namespace, endpoint) === null)
      .flatMap(({ targetRef }) => targetRef?.name ?? []);
    // A port without Pods counts as meshed. Otherwise kube-proxy could send the first calls to a new Pod in cleartext.
    const meshed = ports.filter(
      ({ instances }) => instances.length === 0 || instances.some(({ hasSidecar }) => hasSidecar),
    );
    return {
      meshedPorts: meshed.map(({ port }) => port),
      encrypted: plain === 0 ? 'all' : plain === all.length ? 'none' : 'some',
      // A Service without endpoints is judged by its mode, which its future Pods will have.
      refusesCleartext:
        endpoints.length === 0
          ? serviceClaim(read, namespace, name)?.mode === 'strict'
          : lacking.length === 0 && all.length > 0 && all.every(({ isStrict }) => isStrict === true),
      withoutSidecar: [...new Set(lacking)].toSorted(),
    };
  },
};

/** `target`: the key for targetCell. */
function instancesOf(read: Reader, target: string): Instance[] {
  const [namespace = '', service = '', subset = service, number] = target.split('/');
  const key = `${namespace}/${subset}`;
  const spec = find(read, 'Service', namespace, subset)?.object?.spec;
  const isWritten = writtenBy(read, key, spec);
  const listed = meshService(read, namespace, service);
  const ports = portsWith('TCP', spec?.ports ?? []);
  // Callers that do not intercept reach intercepted Pods at the first port that may be HTTP.
  const called = ports.find((each) =>
    number === undefined ? protocolOf(each) !== 'tcp' : String(each.port) === number,
  );
  return [...(read.get(serviceSlices, key)?.entries() ?? [])].flatMap(([name, slice]) => {
    const ofSlice = find(read, 'EndpointSlice', namespace, name)?.object?.labels ?? {};
    const isAnnounced = Object.hasOwn(ofSlice, announcedInstanceLabel);
    const podPort = called === undefined ? undefined : portIn(slice, { port: called, ports });
    return slice.endpoints.flatMap((endpoint): Instance[] => {
      const pod = sidecarPodOf(read, namespace, endpoint);
      const isOwnPod = pod?.spec.addresses.includes(endpoint.addresses[0] ?? '') === true;
      const at = (port: number) => ({
        addressType: slice.addressType,
        ...(isWritten(name) && !isOwnPod && { outside: true as const }),
        ports: [{ ...incoming, port }],
        endpoints: [endpoint],
      });
      if (number === undefined && (pod === null || pod.spec.explicit !== undefined)) {
        const labels = isAnnounced ? ofSlice : podLabels(read, namespace, service, endpoint);
        const port = (isAnnounced ? slice.ports[0]?.port : undefined) ?? incoming.port;
        return labels === null ? [] : [{ ...at(port), labels, hasSidecar: true }];
      }
      const isExcluded =
        pod === null
          ? listed?.mode === 'strict'
          : listed?.service.serviceAccounts?.includes(pod.spec.account) === false;
      if (podPort === undefined || isExcluded) return [];
      const entrance = pod === null ? null : entranceOf(read, pod, podPort);
      const isStrict = pod !== null && entrance?.port === podPort && guardsOf(read, pod, podPort).mode === 'strict';
      if (entrance === null && number === undefined) return [];
      return [
        {
          ...at(entrance?.port ?? podPort),
          labels: pod?.labels ?? {},
          meshId: entrance?.meshId,
          hasSidecar: entrance !== null,
          isStrict,
        },
      ];
    });
  });
}

function belongsTo({ selector }: MeshCanary, { labels }: Instance): boolean {
  return Object.entries(selector.matchInstanceLabels).every(([name, value]) => labels[name] === value);
}
