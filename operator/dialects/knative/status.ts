// Builds the `status` of a Knative Ingress and compares it with the stored one. Pure; the time is passed in.
//
//   NetworkConfigured   the spec is valid
//   LoadBalancerReady   every proxy runs this generation and has endpoints for its backends
//   Ready               both
//
// Knative moves traffic and removes old revisions as soon as it sees Ready for the current generation. Within a generation
// only a finding or a rejection ends Ready, not a proxy that joins or leaves.

import { z } from 'zod';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { type KnativeGateway, gatewayEndpoints } from './options.ts';
import { knativeClassOf } from './resource.ts';
import { aboutReferences, conditionReasons, conditionTypes } from '#operator/control/status/conditions.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { type WriterDeps, later, type KindWriter, pendingMs } from '#operator/control/status/writing/kind-writer.ts';
import { aboutProxies } from '#operator/control/status/writing/shared-conditions.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

interface Verdict {
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason?: string;
  readonly message?: string;
}

interface About {
  readonly gateway: KnativeGateway;
  /** Every proxy runs the object's units and has its endpoints. */
  readonly everywhere: boolean;
  readonly present: Mapping;
  /** Milliseconds since 1970. */
  readonly now: number;
}

export interface KnativeStatus {
  readonly ready: Verdict['status'];
  /** Null if the object already has this status. */
  readonly body: Mapping | null;
  /** The same for equal statuses, ignoring timestamps. */
  readonly id: string;
}

const balancer = z
  .object({ ingress: z.array(z.object({ domainInternal: z.string() })) })
  .optional()
  .catch(undefined);
const text = z.string().optional();
const storedStatus = z.object({
  observedGeneration: z.number().catch(0),
  conditions: z
    .array(z.object({ type: z.string(), status: z.string(), reason: text, message: text, lastTransitionTime: text }))
    .catch([]),
  publicLoadBalancer: balancer,
  privateLoadBalancer: balancer,
});

export function knativeStatus(status: ObjectStatus, { gateway, everywhere, present, now }: About): KnativeStatus {
  const stored = storedStatus.parse(present);
  const observedGeneration = status.conditions[0]?.observedGeneration ?? 0;
  const balancers = {
    publicLoadBalancer: { ingress: [{ domainInternal: gateway.publicHost }] },
    privateLoadBalancer: { ingress: [{ domainInternal: gateway.privateHost }] },
  };
  // After a change of class, the status is still that of the previous controller.
  const isCurrent =
    stored.observedGeneration === observedGeneration &&
    stored.publicLoadBalancer?.ingress[0]?.domainInternal === gateway.publicHost &&
    stored.privateLoadBalancer?.ingress[0]?.domainInternal === gateway.privateHost;
  const storedOf = (type: string) => stored.conditions.find((condition) => condition.type === type);
  const wasReady = isCurrent && storedOf('Ready')?.status === 'True';
  const errors = status.diagnostics.filter(
    ({ severity, code }) => (severity === 'error' && code !== 'CertificateExpired') || code === 'HostPending',
  );
  const invalid = errors.filter(
    ({ code }) => !aboutReferences.has(code) && code !== 'DomainConflict' && code !== 'HostPending',
  );
  const ready = faultOf(errors) ?? rejectionOf(status) ?? (everywhere || wasReady ? yes : waiting);
  const verdicts = { LoadBalancerReady: ready, NetworkConfigured: faultOf(invalid) ?? yes, Ready: ready };
  const time = `${new Date(now).toISOString().slice(0, 19)}Z`;
  let changed = !isCurrent;
  const conditions = Object.entries(verdicts).map(([type, verdict]) => {
    const before = storedOf(type);
    const kept = before?.status === verdict.status;
    changed ||= !kept || before.reason !== verdict.reason || before.message !== verdict.message;
    return { type, ...verdict, lastTransitionTime: (kept ? before.lastTransitionTime : undefined) ?? time };
  });
  return {
    ready: ready.status,
    body: changed ? { observedGeneration, conditions, ...balancers } : null,
    id: JSON.stringify([observedGeneration, verdicts]),
  };
}

const yes: Verdict = { status: 'True' };
/** Reason and message are those of Knative's own ingresses. */
const waiting: Verdict = {
  status: 'Unknown',
  reason: 'Uninitialized',
  message: 'Waiting for load balancer to be ready',
};

/** Knative creates these objects at about the same time as the Ingress, and `kn` gives up when it sees False. */
const stillToCome: ReadonlySet<string> = new Set([
  'ServiceNotFound',
  'SecretNotFound',
  'RewriteHostNotServed',
  'HostPending',
]);

function faultOf(errors: readonly Diagnostic[]): Verdict | null {
  const lasting = errors.find(({ code }) => !stillToCome.has(code));
  const first = lasting ?? errors[0];
  if (first === undefined) return null;
  const more = errors.length > 1 ? ` (and ${errors.length - 1} more)` : '';
  const message = `${first.path}: ${first.message}`.slice(0, 4096) + more;
  return { status: lasting === undefined ? 'Unknown' : 'False', reason: first.code, message };
}

function rejectionOf({ conditions }: ObjectStatus): Verdict | null {
  const {
    status,
    reason = conditionReasons.unused,
    message = '',
  } = conditions.find(({ type }) => type === conditionTypes.programmed) ?? {};
  return status === 'False' && !aboutProxies.has(reason) ? { status, reason, message } : null;
}

export function knativeWriter({ statuses, wallClock }: WriterDeps, gateway: KnativeGateway): KindWriter {
  return {
    kinds: ['KnativeIngress'],
    unreported: ({ diagnostics }) => diagnostics,
    attempt(write) {
      const { key, object, status, present } = write;
      if (knativeClassOf(object.annotations) !== gateway.className) return write.withdraw();
      const everywhere = statuses.everywhere(key, unitName('endpoints', gatewayEndpoints(gateway.privateHost) ?? ''));
      const { ready, body, id } = knativeStatus(status, { gateway, everywhere, present, now: wallClock() });
      write.awaitProxies(ready === 'Unknown');
      if (body === null) return write.settled();
      const left = ready === 'False' ? 0 : write.termWait();
      if (left > 0) return later(left);
      // Delay an `Unknown` status. Meanwhile, the outdated observedGeneration tells Knative to wait.
      const wait = ready === 'Unknown' ? write.wait(pendingMs) : 0;
      return wait > 0 ? later(wait) : write.apply(body, id);
    },
  };
}
