// The changes that move a Gateway to this controller: its class, and the validation of client certificates. Filters only
// run for HTTP, so a listener whose protection needs more than filters and cannot be converted is left out.

import { isDeepStrictEqual } from 'node:util';
import { ingressPrefix } from '#operator/dialects/ingress/resources/annotations.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingOf, mappingsIn, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { apiKindOf, type Plan } from './plan.ts';
import type { Converted } from './sections.ts';
import { ofSection } from './targets.ts';

export function hasOurClass({ spec }: RawObject, className: string): boolean {
  return `${textOf(spec['gatewayClassName'])}-`.startsWith(`${className}-`);
}

export function gatewayChanges(gateway: RawObject, plan: Plan): Mapping {
  const { parametersRef, ...infrastructure } = mappingOf(gateway.spec['infrastructure']);
  const isOurs = hasOurClass(gateway, plan.className);
  if (!isOurs || parametersRef !== undefined) {
    const text =
      'it gets a new Service, without the settings of any EnvoyProxy; if it is internal, check `spec.infrastructure.annotations`';
    plan.report('warning', gateway, text);
  }
  return {
    // Envoy Gateway gives each Gateway its own address. The shared class would publish the routes of an internal Gateway.
    ...(!isOurs && { gatewayClassName: `${plan.className}-separate` }),
    infrastructure: Object.keys(infrastructure).length === 0 ? undefined : infrastructure,
    ...listenerChanges(gateway, plan),
  };
}

function listenerChanges(gateway: RawObject, { attachments, objects, report }: Plan): Mapping {
  const policiesOf = (listener: Mapping): Converted[] =>
    ofSection(gateway, listener, attachments).map(({ policy }) => policy);
  const validationsOf = (listener: Mapping): Mapping[] =>
    listener['protocol'] === 'HTTP'
      ? []
      : policiesOf(listener).flatMap(({ parts }) =>
          parts.flatMap((part) => (part.clientValidation === undefined ? [] : [part.clientValidation])),
        );
  const isUnfiltered = (listener: Mapping): boolean =>
    /^(?:TCP|TLS)$/.test(textOf(listener['protocol'])) && policiesOf(listener).some(restrictsConnections);
  // A Gateway that ignores a ClientTrafficPolicy got its validation from an earlier conversion.
  const isConverted = gateway.annotations[`${ingressPrefix}ignore`]?.includes('ClientTrafficPolicy/') === true;
  const hasOwnValidation = memberOf(gateway.spec['tls'], 'frontend') !== undefined && !isConverted;
  const all = mappingsIn(gateway.spec['listeners']);
  const listeners = all.filter((listener) => {
    // Client certificates are verified for a whole port.
    const [validation] = validationsOf(listener);
    const agrees = (other: Mapping): boolean =>
      other['port'] !== listener['port'] || isDeepStrictEqual(validationsOf(other), [validation]);
    const conflicts = validation !== undefined && (hasOwnValidation || !all.every(agrees));
    if (!conflicts && !isUnfiltered(listener)) return true;
    const reason = conflicts ? 'its port would need different client validations' : 'no filter can protect TCP';
    report('error', gateway, `listener ${textOf(listener['name'])} is left out, because ${reason}`);
    return false;
  });
  const ofSets = objects
    .filter(({ kind, spec }) => kind === 'ListenerSet' && memberOf(spec['parentRef'], 'name') === gateway.name)
    .flatMap(({ spec }) => mappingsIn(spec['listeners']).map(({ protocol }) => ({ protocol })));
  const closesSets = ofSets.some(isUnfiltered);
  if (closesSets)
    report(
      'error',
      gateway,
      '`allowedListeners` is left out, because no filter can protect the TCP listeners of its ListenerSets',
    );
  // The default also covers ListenerSets, and listeners that are added later.
  const [usual] = validationsOf({});
  const others = listeners.filter(
    (one) => one['protocol'] !== 'HTTP' && !isDeepStrictEqual(validationsOf(one)[0], usual),
  );
  const perPort = new Map(
    others.map((one) => [one['port'], { port: one['port'], tls: { validation: validationsOf(one)[0] } }]),
  );
  const frontend = { default: { validation: usual }, perPort: perPort.size === 0 ? undefined : [...perPort.values()] };
  return {
    listeners,
    ...(closesSets && { allowedListeners: undefined }),
    ...((usual !== undefined || perPort.size > 0) && { tls: { frontend, ...mappingOf(gateway.spec['tls']) } }),
  };
}

function restrictsConnections({ object, spec, isClosed }: Converted): boolean {
  return spec.at('authorization').isSet || (isClosed && apiKindOf(object) === 'ClientTrafficPolicy');
}
