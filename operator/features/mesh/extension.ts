// The service mesh: its services and routes, the certificates of sidecars, and their injection into Pods.

import { z } from 'zod';
import {
  type Condition,
  type ConditionInput,
  conditionReasons,
  conditionsOf,
  holdsAny,
} from '#operator/control/status/conditions.ts';
import type { KindStatus } from '#operator/control/status/status.ts';
import { serviceParents } from '#operator/dialects/gateway-api/compile/hooks.ts';
import { attachments } from '#operator/compile/targets.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { discovery, pathBackends } from '#operator/compile/hooks.ts';
import { jsonField } from '#operator/resources/json-flag.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { pick } from '#proxy/common/primitives/mapping.ts';
import { meshServices, meshClaims } from './compile/claims.ts';
import { meshBackend } from './compile/ingress.ts';
import { meshRouteCell } from './compile/routes.ts';
import { serviceMeshCell } from './compile/service-mesh.ts';
import { sidecarCell } from './compile/sidecar.ts';
import type { Extension, FlagFault, Settings } from '#operator/extension.ts';
import type { ResourceKind, ReadOptions } from '#operator/resources/kind.ts';
import { sidecarOptionsSchema } from './injection/options.ts';
import { meshLabel, podKind } from './resources/pod.ts';
import { readServiceMesh } from './resources/read-service-mesh.ts';
import { readBounded } from '#operator/resources/validation/regexp-bounds.ts';
import { serviceMeshKind, type ServiceMeshSpec } from './resources/service-mesh.ts';
import { meshRules } from './rbac.ts';
import { endpointIdentities } from '#operator/compile/upstreams/endpoints.ts';
import { warnOfDirectRoute } from './compile/bypasses.ts';
import { claimForInterception, claimInvalidMesh } from './compile/interception/claims.ts';
import { podCell } from './compile/interception/pod.ts';
import { withMeshIds } from './compile/interception/workloads.ts';
import { sidecarPodKind, type SidecarPodSpec } from './resources/sidecar-pod.ts';

/** The conditions of a ServiceMesh. Sidecars run it, so the gateway's proxies do not report on it. */
const meshStatus: KindStatus = {
  kinds: ['ServiceMesh'],
  describe: (_key, input) => ({ conditions: meshConditions(input) }),
};

function meshConditions(input: ConditionInput): readonly Condition[] {
  const { units, acks } = input;
  if (acks.sessions.some((session) => holdsAny(session, units))) return conditionsOf(input);
  const { noProxy, unused } = conditionReasons;
  if (units.size === 0) {
    const message = `It protects nothing, because no sidecar uses it. Give the namespace the label \`${meshLabel}: enabled\`, and restart its Pods.`;
    return conditionsOf(input).map((condition) =>
      condition.reason === unused ? { ...condition, message } : condition,
    );
  }
  return conditionsOf(input).map((condition) =>
    condition.reason === unused || condition.reason === noProxy
      ? { ...condition, reason: noProxy, message: 'No sidecar of its services is connected.' }
      : condition,
  );
}

const meshFields = inGroup('features', {
  mesh: offFlag.describe(
    'in a cluster: read ServiceMeshes and the Pods that have sidecars; a folder always has the mesh',
  ),
});

const meshOperatorFields = inGroup('features', {
  meshSidecar: jsonField(sidecarOptionsSchema, '{"image":"easegress:1","operator":"operator.example:9443"}').describe(
    'the sidecar that the webhook adds to Pods, as JSON; default: none is added',
  ),
  meshCertificateLifetime: z
    .string()
    .transform((text) => parseDuration(text) ?? 0)
    .refine((ms) => ms >= 1000 && ms <= 90 * 86_400_000, 'a duration from 1s to 2160h, such as 24h')
    .prefault('24h')
    .describe('how long certificates of the mesh are valid; they are renewed after two thirds of it'),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof meshFields & typeof meshOperatorFields>> {}
}

function injectionFault(settings: Settings): FlagFault | null {
  const { kubernetes, webhookListen, mesh, meshSidecar } = settings;
  if (meshSidecar === null || (kubernetes && mesh && webhookListen !== null)) return null;
  return { path: ['meshSidecar'], message: 'together with --kubernetes, --mesh and --webhook-listen only' };
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's ServiceMeshes and their Pods are read. */
    readonly mesh?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    ServiceMesh: ServiceMeshSpec;
    SidecarPod: SidecarPodSpec;
    Pod: Readonly<Record<string, never>>;
  }
}

const enabled = (options: ReadOptions): boolean => options.mesh === true;

const kind: ResourceKind = {
  ...serviceMeshKind,
  enabled,
  read: ({ spec }) => readBounded(spec, () => readServiceMesh(spec)),
  closed: ({ spec }) => [{ spec: { ...pick(spec, 'className'), services: false } }],
  protectsOthers: true,
  explain: {
    parentServices({ kind, namespace, name, labels, spec }) {
      if (kind === 'Namespace') return labels[meshLabel] === 'enabled' ? [`${name}/*`] : [];
      const services = kind === 'ServiceMesh' ? readServiceMesh(spec).value?.services : [];
      return services?.map((service) => `${namespace}/${service.name}`) ?? [];
    },
  },
};

export const mesh: Extension = {
  kinds: [kind, { ...podKind, enabled }, { ...sidecarPodKind, enabled }],
  rbac: meshRules,
  flags: { commands: meshFields, operator: meshOperatorFields },
  checkFlags: injectionFault,
  options: (settings) => ({ mesh: settings.mesh }),
  compile: {
    outputs: { ServiceMesh: serviceMeshCell, SidecarPod: podCell },
    claims(object, context) {
      const { add, source, options } = context;
      if (enabled(options) || options.portMode === 'files') claimForInterception(object, context);
      for (const claim of meshClaims(object, source.origin)) {
        const isService = claim.kind.name === meshServices.name;
        add(claim.kind, isService ? { ...claim, output: sidecarCell } : claim);
        if (isService) add(attachments, { key: `Service/${claim.key}`, member: claim.member, value: object.name });
      }
    },
    claimsOfInvalid: claimInvalidMesh,
    provides: [
      provide(endpointIdentities, withMeshIds),
      provide(discovery, warnOfDirectRoute),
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
