// The service mesh: its services and routes, the certificates of sidecars, and their injection into Pods.

import { serviceParents } from '#operator/dialects/gateway-api/compile/hooks.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { pathBackends } from '#operator/compile/hooks.ts';
import { meshServices, meshClaims } from './compile/claims.ts';
import { meshBackend } from './compile/ingress.ts';
import { meshRouteCell } from './compile/routes.ts';
import { serviceMeshCell } from './compile/service-mesh.ts';
import { sidecarCell } from './compile/sidecar.ts';
import type { Extension } from '#operator/extension.ts';
import type { ResourceKind, ReadOptions } from '#operator/resources/kind.ts';
import { podKind } from './resources/pod.ts';
import { readServiceMesh } from './resources/read-service-mesh.ts';
import { readBounded } from '#operator/resources/validation/regexp-bounds.ts';
import { serviceMeshKind, type ServiceMeshSpec } from './resources/service-mesh.ts';
import { meshFields, meshOperatorFields, injectionFault } from './settings.ts';
import { meshStatus } from './status.ts';
import { meshRules } from './rbac.ts';

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's ServiceMeshes and their Pods are read. */
    readonly mesh?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    ServiceMesh: ServiceMeshSpec;
    Pod: Readonly<Record<string, never>>;
  }
}

const enabled = (options: ReadOptions): boolean => options.mesh === true;

const kind: ResourceKind = {
  ...serviceMeshKind,
  enabled,
  read: ({ spec }) => readBounded(spec, () => readServiceMesh(spec)),
  explain: {
    parentServices: ({ namespace, spec }) =>
      readServiceMesh(spec).value?.services.map(({ name }) => `${namespace}/${name}`) ?? [],
  },
};

export const mesh: Extension = {
  kinds: [kind, { ...podKind, enabled }],
  rbac: meshRules,
  flags: { commands: meshFields, operator: meshOperatorFields },
  checkFlags: injectionFault,
  options: (settings) => ({ mesh: settings.mesh }),
  compile: {
    outputs: { ServiceMesh: serviceMeshCell },
    claims(object, { add, source }) {
      for (const claim of meshClaims(object, source.origin)) {
        add(claim.kind, claim.kind.name === meshServices.name ? { ...claim, output: sidecarCell } : claim);
      }
    },
    provides: [
      provide(pathBackends, { field: 'meshService', resolve: meshBackend }),
      provide(serviceParents, (read, route) => read.get(meshRouteCell, route)),
    ],
  },
  status: () => meshStatus,
  async start(context) {
    const { proxy, settings } = context;
    if (proxy !== null || (settings.kubernetes && !settings.mesh)) return {};
    return (await import('./start.ts')).startMesh(context);
  },
};
