// Relations of an object to others: a server claims its port and hosts, and an EndpointSlice belongs to a Service.
// compile.ts updates the groups of claimants incrementally, so that no step has to search all objects.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { defaultCertificateOf } from './listeners/certificates.ts';
import type { Output } from './engine/emit.ts';
import { receivedGrants, referenceGrants } from './tenancy/grants.ts';
import type { CellKind, Graph, InputKind } from './engine/graph.ts';
import { Group } from './engine/group.ts';
import { hostKeysOf, precedenceOf, precedenceText } from './routes/hosts.ts';
import { hostClaims, type Parsed, portClaims, serviceSlices, straySlices } from './engine/inputs.ts';
import { listenerCell, portClaimOf, portOrder } from './listeners/listeners.ts';
import type { AddClaim, CompilerOptions } from './options.ts';
import { targetClaims } from './pipelines/global-filters.ts';
import { claimTargets } from './backend-policies/merge.ts';
import { targetKey } from './targets.ts';
import { serviceUses, sliceUses } from './tenancy/addresses.ts';
import { hostAreaClaims, matchesOfServer } from './tenancy/areas.ts';

export interface Claim {
  readonly kind: InputKind<Group<never> | null>;
  readonly key: string;
  /** Sort key in the group, unique per object. */
  readonly member: string;
  /** Null when the claim is withdrawn. */
  readonly value: object | string | null;
  /** An output cell that exists while the group has members. */
  readonly output: CellKind<Output> | null;
}

/** The claims that are new, changed or withdrawn (value null) between two versions of an object. */
export function changedClaims(before: Parsed | null, after: Parsed | null, options: CompilerOptions): readonly Claim[] {
  const claims = after === null ? noClaims : claimsOf(after, options);
  if (after !== null && claims.length > maxRecomputedClaims) keptClaims.set(after, claims);
  if (before === null) return claims;
  const former = new Map((keptClaims.get(before) ?? claimsOf(before, options)).map((claim) => [claimId(claim), claim]));
  const changed: Claim[] = [];
  for (const claim of claims) {
    const id = claimId(claim);
    const known = former.get(id);
    if (known === undefined || !sameValue(known.value, claim.value)) changed.push(claim);
    former.delete(id);
  }
  const gone = [...former.values()].map((claim): Claim => ({ ...claim, value: null }));
  return [...gone, ...changed];
}

/** Adds the claim to its group or withdraws it, and returns whether the group still has members. */
export function applyClaim(graph: Graph, { kind, key, member, value }: Claim): boolean {
  const known: Group<unknown> | null = graph.input(kind, key);
  const group = (graph.ownsInput(kind, key) ? known : known?.copy()) ?? new Group();
  if (value === null) group.delete(member);
  else group.set(member, value);
  // Type-safe because claimsOf() pairs each kind of claim with its type of value.
  graph.set(kind, key, group.size === 0 ? null : (group as Group<never>));
  return group.size > 0;
}

/** Most objects have a few claims. To save memory, those are computed again when the object changes. */
const maxRecomputedClaims = 16;
const keptClaims = new WeakMap<Parsed, readonly Claim[]>();

function claimsOf(parsed: Parsed, options: CompilerOptions): readonly Claim[] {
  const { hooks, tenancy = 'trusted' } = options;
  const { object, source } = parsed;
  if (object === null && parsed.diagnostics.length === 0) return noClaims;
  const written = parsed.raw?.spec ?? {};
  const claims: Claim[] = [];
  const add: AddClaim = (kind, claim) => {
    // Writing through `kind` is safe because `value` has the matching type; the map needs a single type for all claims.
    const erased = kind as unknown as Claim['kind'];
    claims.push({
      kind: erased,
      key: claim.key,
      member: claim.member,
      value: claim.value,
      output: claim.output ?? null,
    });
  };
  if (object === null) {
    for (const each of hooks) each.claimsOfInvalid?.({ add, source, spec: written, tenancy, options });
    return claims;
  }
  if (object.kind === 'HTTPServer') {
    const { spec, createdAt } = object;
    const key = `${source.origin.namespace}/${source.origin.name}`;
    const sourced = { ...portClaimOf(spec, parsed), source, certificate: defaultCertificateOf(spec, source) };
    add(portClaims, { key: String(spec.port), member: portOrder(spec, key), value: sourced, output: listenerCell });
    const member = precedenceText(precedenceOf(source, createdAt));
    for (const host of hostKeysOf(spec)) add(hostClaims, { key: host, member, value: source.origin });
    const areas = tenancy === 'strict' ? hostAreaClaims(source.origin, createdAt, matchesOfServer(object)) : [];
    for (const claim of areas) add(claim.kind, claim);
  }
  if (object.kind === 'EndpointSlice') {
    const service = serviceOf(object);
    if (service !== null) add(serviceSlices, { key: service, member: object.name, value: object.spec });
    else add(straySlices, { key: object.namespace, member: object.name, value: source.origin });
    if (tenancy === 'strict' && service !== null) for (const use of sliceUses(object, service)) add(use.kind, use);
  }
  if (tenancy === 'strict' && object.kind === 'Service') for (const use of serviceUses(object)) add(use.kind, use);
  for (const target of object.kind === 'GlobalFilter' ? object.spec.targets : []) {
    const { name, namespace } = object;
    add(targetClaims, { key: targetKey(target, namespace), member: `${name} ${namespace}`, value: source.origin });
  }
  if (object.kind === 'BackendPolicy') claimTargets(object, source, add);
  if (object.kind === 'ReferenceGrant') {
    add(referenceGrants, { key: object.namespace, member: object.name, value: object.spec });
    const { namespace, name, spec } = object;
    for (const key of new Set(spec.from.map((each) => each.namespace)))
      add(receivedGrants, { key, member: `${namespace}/${name}`, value: { ...spec, namespace } });
  }
  const context = { add, source, spec: written, tenancy, options };
  for (const each of hooks) each.claims?.(object, context);
  return claims.length === 0 ? noClaims : claims;
}

/** Identifies a claim across updates. */
function claimId({ kind, key, member }: Claim): string {
  return `${kind.name} ${key} ${member}`;
}

const noClaims: readonly Claim[] = [];

function serviceOf({ namespace, labels }: TypedObject<'EndpointSlice'>): string | null {
  const name = labels[serviceNameLabel];
  return name === undefined ? null : `${namespace}/${name}`;
}
