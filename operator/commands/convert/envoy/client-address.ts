// The sections of a ClientTrafficPolicy that determine the client's address. Envoy believes hops and PROXY headers from
// every peer. That trust must not spread to other Gateways or to Ingresses, so it becomes a setting of a fleet.

import { isDeepStrictEqual } from 'node:util';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { type Mapping, mappingsIn, pick, textOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import type { Field } from './field.ts';
import type { Exposure, Plan } from './plan.ts';
import type { Part, Scope, Section } from './sections.ts';
import { targetsIn } from './targets.ts';

const allPeers = ['0.0.0.0/0', '::/0'];
const maxHops = 16;

export const clientAddressSections: readonly Section[] = [
  { path: 'clientIPDetection', convert: forwardedFor },
  {
    path: 'enableProxyProtocol',
    convert: (field, scope) =>
      field.flag() && !scope.spec.at('proxyProtocol').isSet ? proxyProtocol(field, scope) : {},
  },
  { path: 'proxyProtocol', convert: proxyProtocol },
];

/** Whether the conversion has lost any of the policy's settings that determine the client's address. */
export function losesAddresses(spec: Field): boolean {
  return clientAddressSections
    .flatMap(({ path }) => spec.at(path).leaves())
    .some(({ outcome }) => outcome.state !== 'carried');
}

function forwardedFor(field: Field, scope: Scope): Part {
  field.at('directSourceIP').accept({});
  field.at('xForwardedFor.disableXForwardedForAppend').accept(false);
  const hops = field.at('xForwardedFor.numTrustedHops');
  const trustedHops = hops.number();
  const trustedPeers = field.at('xForwardedFor.trustedCIDRs').list();
  if (trustedPeers !== undefined || trustedHops === undefined) return { proxy: { trustedPeers } };
  if (trustedHops === 0)
    return {
      difference:
        'with `numTrustedHops: 0` the client is the peer, where Envoy believes the last entry of X-Forwarded-For; behind a load balancer, write 1',
    };
  if (trustedHops > maxHops) {
    hops.skip(`at most ${maxHops} hops can be trusted`);
    return {};
  }
  return onAllListeners(hops, scope, ['clientIPDetection'], {
    trust: { realIpFrom: allPeers, trustedHops, trustForwardedProto: true },
    difference: `${adviceToNarrow('realIpFrom')}; \`X-Forwarded-Host\` is only believed from its \`proxy.trustedPeers\``,
  });
}

function proxyProtocol(field: Field, scope: Scope): Part {
  field.accept({});
  const isOptional = field.at('optional').flag();
  const list = isOptional ? 'optionalProxyProtocolFrom' : 'proxyProtocolFrom';
  const hasTcp = targetsIn(scope.object, scope.objects).some(({ found }) =>
    mappingsIn(found?.spec['listeners']).some(({ protocol }) => protocol === 'TCP'),
  );
  const tcpWarning =
    isOptional && hasTcp
      ? '; TCP listeners take no optional PROXY header, so list the peers that send one in `proxy.proxyProtocolFrom`'
      : '';
  const part = { trust: { [list]: allPeers }, difference: adviceToNarrow(list) + tcpWarning };
  return onAllListeners(field, scope, ['proxyProtocol', 'enableProxyProtocol'], part);
}

function adviceToNarrow(list: string): string {
  return `as in Envoy, any peer can state the client's address; narrow \`proxy.${list}\` of the Gateway's fleet to your load balancers`;
}

/** A fleet's settings apply to all listeners, so `part` is dropped unless the policies of all listeners agree in `sections`. */
function onAllListeners(field: Field, { object, objects }: Scope, sections: readonly string[], part: Part): Part {
  const policies = objects.filter(({ kind }) => kind === object.kind);
  const attached = policies.flatMap((policy) => targetsIn(policy, objects).map((target) => ({ ...target, policy })));
  const isUniform = (gateway: RawObject): boolean => {
    const own = attached.filter(({ found, policy }) => found === gateway && policy.namespace === gateway.namespace);
    const ofListenerSets = attached.filter(({ found }) => found !== undefined && isListenerSetOf(gateway, found));
    const isCovered = ({ name, protocol }: Mapping): boolean =>
      protocol === 'UDP' || own.some(({ section }) => section === '' || section === name);
    // A listener without a name stands for those of ListenerSets, which only a policy for the whole Gateway covers.
    const unnamed = gateway.spec['allowedListeners'] === undefined ? [] : [{}];
    return (
      [...mappingsIn(gateway.spec['listeners']), ...unnamed].every(isCovered) &&
      [...own, ...ofListenerSets].every(({ policy }) =>
        isDeepStrictEqual(pick(policy.spec, ...sections), pick(object.spec, ...sections)),
      )
    );
  };
  const targets = targetsIn(object, objects);
  if (
    targets.length > 0 &&
    targets.every(({ found }) => found?.kind === 'Gateway' && found.namespace === object.namespace && isUniform(found))
  )
    return part;
  field.skip(
    'it must be the same for all listeners of a Gateway in the input; let the policy target the whole Gateway',
  );
  return {};
}

function isListenerSetOf(gateway: RawObject, candidate: RawObject): boolean {
  const { name, namespace = candidate.namespace } = mappingOf(candidate.spec['parentRef']);
  return candidate.kind === 'ListenerSet' && name === gateway.name && namespace === gateway.namespace;
}

/** If the Gateway's policy widens trust, moves the Gateway to a fleet that only serves the Gateways of that policy. */
export function withTrust(
  exposure: Exposure,
  gateway: RawObject,
  { attachments, className, report }: Pick<Plan, 'attachments' | 'className' | 'report'>,
): Exposure {
  const { policy } =
    attachments.find((one) => one.found === gateway && one.policy.parts.some(({ trust }) => trust)) ?? {};
  if (policy === undefined) return exposure;
  const proxy = Object.fromEntries(policy.parts.flatMap(({ trust = {} }) => Object.entries(trust)));
  const current = textOf(gateway.spec['gatewayClassName']);
  if (exposure.fleet === undefined && current.startsWith(`${className}-`) && current !== `${className}-separate`) {
    // After an earlier conversion, only the chart's values know how the fleet restricts its Services.
    const name = current.slice(className.length + 1);
    report(
      'warning',
      gateway,
      `it keeps its fleet; add the printed \`proxy\` to your entry for ${name}, which affects all of that fleet's Gateways`,
    );
    return { ...exposure, fleet: { name, proxy } };
  }
  const prefix = exposure.fleet?.name.slice(0, 23) ?? 'balanced';
  const name = `${prefix}-${shortDigest(`${keyOf(policy.object)} ${exposure.fleet?.name ?? ''}`).slice(0, 6)}`;
  return { ...exposure, fleet: { ...exposure.fleet, name, proxy } };
}
