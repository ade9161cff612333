// The changes that move a Gateway to this controller: its class and Service, and the validation of client certificates. Filters only
// run for HTTP, so a listener whose protection needs more than filters and cannot be converted is left out.

import { isDeepStrictEqual } from 'node:util';
import { isChartClass } from '#operator/dialects/gateway-api/compile/gateways/classes.ts';
import { matchOrderAnnotation } from '#operator/dialects/gateway-api/resources/gateway.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingOf, mappingsIn, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { apiKindOf, type Plan } from './plan.ts';
import { type Converted, plain } from './sections.ts';
import { ofSection } from './targets.ts';

export function hasOurClass({ spec }: RawObject, className: string): boolean {
  return isChartClass(textOf(spec['gatewayClassName']), className);
}

export function gatewayChanges(gateway: RawObject, plan: Plan): Mapping {
  const { parametersRef: _proxy, ...own } = mappingOf(gateway.spec['infrastructure']);
  const { fleet, marks = {}, address } = plan.exposures.get(gateway) ?? {};
  const isOurs = hasOurClass(gateway, plan.className);
  const gatewayClassName = `${plan.className}-${fleet?.name ?? 'separate'}`;
  const changesClass = !isOurs || (fleet !== undefined && gatewayClassName !== gateway.spec['gatewayClassName']);
  if (changesClass) {
    const text =
      "it gets a new Service; settings in Envoy Gateway's own configuration are not read, so check that it is not more public than the old one";
    plan.report('warning', gateway, text);
  }
  if (isOurs && gateway.annotations[matchOrderAnnotation] === undefined)
    plan.report(
      'warning',
      gateway,
      "its routes get Envoy Gateway's order of matches; `easegress diff` shows what that changes",
    );
  // As in Envoy Gateway, the values of the EnvoyProxy win over those of the Gateway.
  const joined = Object.entries(marks).map(([name, texts]) => [name, { ...mappingOf(own[name]), ...mappingOf(texts) }]);
  const infrastructure: Mapping = { ...own, ...Object.fromEntries(joined) };
  return {
    // Envoy Gateway gives each Gateway its own address. The shared class would publish the routes of an internal Gateway.
    ...(changesClass && { gatewayClassName }),
    ...(address !== undefined && { addresses: gateway.spec['addresses'] ?? [{ type: 'IPAddress', value: address }] }),
    infrastructure: Object.keys(infrastructure).length === 0 ? undefined : infrastructure,
    ...listenerChanges(gateway, plan),
  };
}

function listenerChanges(gateway: RawObject, { attachments, objects, exposures, report }: Plan): Mapping {
  const policiesOf = (listener: Mapping): Converted[] =>
    ofSection(gateway, listener, attachments).map(({ policy }) => policy);
  const validationsOf = (listener: Mapping): Mapping[] =>
    listener['protocol'] === 'HTTP'
      ? []
      : policiesOf(listener).flatMap(({ parts }) =>
          parts.flatMap((part) => (part.clientValidation === undefined ? [] : [part.clientValidation])),
        );
  const isUnfiltered = (listener: Mapping): boolean =>
    /^(?:TCP|TLS)$/.test(textOf(listener['protocol'])) &&
    (exposures.get(gateway)?.isClosed === true || policiesOf(listener).some(restrictsConnections));
  // An existing `tls.frontend` of the Gateway is never replaced. It may be the result of an earlier conversion.
  const ownFrontend = memberOf(gateway.spec['tls'], 'frontend');
  const all = mappingsIn(gateway.spec['listeners']);
  const listeners = all.filter((listener) => {
    // The Gateway API sets the validation of client certificates per port, so all listeners on a port must agree on it.
    const [validation] = validationsOf(listener);
    const agrees = (other: Mapping): boolean =>
      other['port'] !== listener['port'] || isDeepStrictEqual(validationsOf(other), [validation]);
    const conflicts =
      validation !== undefined &&
      (!all.every(agrees) || (ownFrontend !== undefined && !enforces(ownFrontend, listener, validation)));
    if (!conflicts && !isUnfiltered(listener)) return true;
    const reason = conflicts ? 'its port would need different client validations' : 'no filter can protect TCP';
    report('error', gateway, `listener ${textOf(listener['name'])} is left out, because ${reason}`);
    return false;
  });
  // The validation for the whole Gateway becomes `frontend.default`, which also covers ListenerSets and future listeners.
  const [usual] = validationsOf({});
  const others = listeners.filter(
    (one) => one['protocol'] !== 'HTTP' && !isDeepStrictEqual(validationsOf(one)[0], usual),
  );
  const perPort = new Map(
    others.map((one) => [one['port'], { port: one['port'], tls: { validation: validationsOf(one)[0] } }]),
  );
  const frontend = { default: { validation: usual }, perPort: perPort.size === 0 ? undefined : [...perPort.values()] };
  const ofSets = objects
    .filter(({ kind, spec }) => kind === 'ListenerSet' && memberOf(spec['parentRef'], 'name') === gateway.name)
    .flatMap(({ spec }) => mappingsIn(spec['listeners']).map(({ protocol, port }) => ({ protocol, port })));
  const losesValidation = (listener: Mapping): boolean =>
    validationsOf(listener).some((validation) => !enforces(ownFrontend ?? plain(frontend), listener, validation));
  const closesSets = ofSets.some((listener) => isUnfiltered(listener) || losesValidation(listener));
  if (closesSets) {
    const reason = ofSets.some(isUnfiltered)
      ? 'no filter can protect the TCP listeners of its ListenerSets'
      : 'a port of its ListenerSets would need different client validations';
    report('error', gateway, `\`allowedListeners\` is left out, because ${reason}`);
  }
  return {
    listeners,
    ...(closesSets && { allowedListeners: undefined }),
    ...((usual !== undefined || perPort.size > 0) && { tls: { frontend, ...mappingOf(gateway.spec['tls']) } }),
  };
}

/** Whether a Gateway's `tls.frontend` requires, on the listener's port, a certificate from the CAs of `validation`. */
function enforces(frontend: unknown, { port }: Mapping, validation: Mapping): boolean {
  const ofPort = mappingsIn(memberOf(frontend, 'perPort')).find((one) => one['port'] === port);
  const tls = ofPort === undefined ? memberOf(frontend, 'default') : ofPort['tls'];
  const { mode = 'AllowValidOnly', ...authorities } = mappingOf(memberOf(tls, 'validation'));
  return mode === 'AllowValidOnly' && isDeepStrictEqual(authorities, plain(validation));
}

function restrictsConnections({ object, spec, isClosed }: Converted): boolean {
  return spec.at('authorization').isSet || (isClosed && apiKindOf(object) === 'ClientTrafficPolicy');
}
