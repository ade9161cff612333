// Relations of an object to others: a server claims its port and hosts, and an EndpointSlice belongs to a Service.
// compile.ts updates the groups of claimants incrementally, so that no step has to search all objects.

import type { Origin } from '#proxy/contract/units.ts';
import { type EndpointSliceSpec, serviceNameLabel } from '#operator/resources/endpoint-slice.ts';
import type { ReferenceGrantSpec } from '#operator/resources/reference-grant.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Output } from './emit.ts';
import {
  classClaims,
  hostMatches,
  ingressClaims,
  type IngressClaimValue,
  ingresses,
  ingressHostClaims,
} from './ingress/claims.ts';
import { ingressOwnerCell } from './ingress/hosts.ts';
import { memberClaims } from './ingress/member-claims.ts';
import { functionRevisions, type RevisionClaim, revisionClaim } from './functions/revisions.ts';
import { type PolicyClaim, tlsPolicies, tlsPolicyClaims } from './gateway/backend-tls.ts';
import { gatewayClaims, gatewayPorts } from './gateway/claims.ts';
import { gatewayPortCell } from './gateway/gateway-units.ts';
import { claimedHosts } from './gateway/host-claims.ts';
import { matchClaims, matchClaimsOf } from './gateway/match-claims.ts';
import { memberId } from './ingress/member-id.ts';
import { type KnativeClaim, knativeClaims, knativeHostClaims } from './knative/hosts.ts';
import { referenceGrants } from './grants.ts';
import type { CellKind, InputKind } from './graph.ts';
import type { Group } from './group.ts';
import { hostKeysOf, precedenceOf, precedenceText } from './hosts.ts';
import { hostClaims, type Parsed, portClaims, serviceSlices, type SourcedPortClaim, straySlices } from './inputs.ts';
import { defaultCertificateOf } from './certificates.ts';
import { listenerCell, portClaimOf, portOrder } from './listeners.ts';
import { meshClaims, type MeshClaimValue, meshServices } from './mesh/claims.ts';
import { sidecarCell } from './mesh/sidecar.ts';
import { mqttPortClaims } from './mqtt-port.ts';
import { registryClaims } from './registries/admitted.ts';
import { routeMemberOf } from './route-members.ts';
import { serviceUses, sliceUses } from './tenancy/addresses.ts';
import { type AreaClaim, areaClaimsOf, hostAreaClaims, memberAreaClaims } from './tenancy/areas.ts';
import type { Tenancy } from './tenancy/options.ts';

type ClaimValue =
  | SourcedPortClaim
  | string
  | Origin
  | EndpointSliceSpec
  | ReferenceGrantSpec
  | IngressClaimValue
  | AreaClaim
  | PolicyClaim
  | RevisionClaim
  | MeshClaimValue
  | KnativeClaim;

export interface Claim {
  readonly kind: InputKind<Group<never> | null>;
  /** Key of the group. */
  readonly key: string;
  /** Sort key in the group, unique per object. */
  readonly member: string;
  /** Null when the claim is withdrawn. */
  readonly value: ClaimValue | null;
  /** An output cell that exists while the group has members. */
  readonly output: CellKind<Output> | null;
}

export function claimsOf(parsed: Parsed, tenancy: Tenancy): readonly Claim[] {
  const { object, source } = parsed;
  const claims: Claim[] = [];
  const add = <T extends ClaimValue>(
    kind: InputKind<Group<T> | null>,
    claim: { readonly key: string; readonly member: string; readonly value: T; readonly output?: CellKind<Output> },
  ): void => {
    // Writing through `kind` is safe because `value` is of its type; the map needs one type for all.
    const erased = kind as unknown as Claim['kind'];
    claims.push({ output: null, ...claim, kind: erased });
  };
  if (object?.kind === 'HTTPServer') {
    const { spec, createdAt } = object;
    const key = `${source.origin.namespace}/${source.origin.name}`;
    const sourced = { ...portClaimOf(spec, parsed), source, certificate: defaultCertificateOf(spec, source) };
    add(portClaims, { key: String(spec.port), member: portOrder(spec, key), value: sourced, output: listenerCell });
    const member = precedenceText(precedenceOf(source, createdAt));
    for (const host of hostKeysOf(spec)) add(hostClaims, { key: host, member, value: source.origin });
  }
  if (tenancy === 'strict' && (object?.kind === 'HTTPServer' || object?.kind === 'Ingress')) {
    for (const claim of areaClaimsOf(object)) add(claim.kind, claim);
  }
  if (object?.kind === 'MQTTProxy' && object.spec.port !== undefined) {
    const member = precedenceText(precedenceOf(source, object.createdAt));
    add(mqttPortClaims, { key: String(object.spec.port), member, value: source.origin });
  }
  if (object?.kind === 'ServiceRegistry') {
    const member = precedenceText(precedenceOf(source, object.createdAt));
    add(registryClaims, { key: object.namespace, member, value: object.name });
  }
  if (object?.kind === 'EndpointSlice') {
    const service = serviceOf(object);
    if (service !== null) add(serviceSlices, { key: service, member: object.name, value: object.spec });
    else add(straySlices, { key: object.namespace, member: object.name, value: source.origin });
    if (tenancy === 'strict' && service !== null) for (const use of sliceUses(object, service)) add(use.kind, use);
  }
  if (tenancy === 'strict' && object?.kind === 'Service') for (const use of serviceUses(object)) add(use.kind, use);
  if (object?.kind === 'ReferenceGrant') {
    add(referenceGrants, { key: object.namespace, member: object.name, value: object.spec });
  }
  if (object?.kind === 'BackendTLSPolicy') for (const claim of tlsPolicyClaims(object)) add(tlsPolicies, claim);
  if (object?.kind === 'HTTPRoute' || object?.kind === 'GRPCRoute') {
    for (const claim of matchClaimsOf(object)) add(matchClaims, claim);
  }
  if (tenancy === 'strict' && object !== null) {
    for (const claim of hostAreaClaims(source.origin, object.createdAt, claimedHosts(object))) add(claim.kind, claim);
  }
  for (const claim of object === null ? [] : gatewayClaims(object)) {
    add(claim.kind, claim.kind === gatewayPorts ? { ...claim, output: gatewayPortCell } : claim);
  }
  const revision = object?.kind === 'ControllerRevision' ? revisionClaim(object) : null;
  if (revision !== null) add(functionRevisions, revision);
  const routed = routeMemberOf(object);
  if (tenancy === 'strict' && routed !== null) for (const claim of memberAreaClaims(routed)) add(claim.kind, claim);
  const hosted = object?.kind === 'Ingress' ? ingressClaims(object) : routed === null ? [] : memberClaims(routed);
  for (const claim of hosted) {
    if (claim.kind.name === ingressHostClaims.name) add(claim.kind, { ...claim, output: ingressOwnerCell });
    else add(claim.kind, claim);
  }
  if (object?.kind === 'KnativeIngress') {
    const hosts = knativeClaims(object);
    for (const claim of hosts) add(knativeHostClaims, claim);
    add(ingresses, { key: '', member: memberId(source.origin), value: { tls: object.spec.tls.length > 0 } });
    const matches = tenancy === 'strict' ? hosts.flatMap(({ key }) => hostMatches(key)) : [];
    for (const claim of hostAreaClaims(source.origin, object.createdAt, matches)) add(claim.kind, claim);
  }
  for (const claim of object === null ? [] : meshClaims(object, source.origin)) {
    add(claim.kind, claim.kind.name === meshServices.name ? { ...claim, output: sidecarCell } : claim);
  }
  if (object?.kind === 'IngressClass') for (const claim of classClaims(object)) add(claim.kind, claim);
  return claims.length === 0 ? noClaims : claims;
}

/** Identifies a claim across updates. */
export function claimId({ kind, key, member }: Claim): string {
  return `${kind.name} ${key} ${member}`;
}

const noClaims: readonly Claim[] = [];

function serviceOf({ namespace, labels }: TypedObject<'EndpointSlice'>): string | null {
  const name = labels[serviceNameLabel];
  return name === undefined ? null : `${namespace}/${name}`;
}
