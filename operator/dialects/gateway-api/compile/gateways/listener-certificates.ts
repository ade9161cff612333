// Certificates of an HTTPS listener. As for HTTPServers, a missing or invalid Secret becomes an empty unit, so that proxies
// keep the previous certificate. A reference that is not granted has no unit, so that they drop it.

import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { type AutoCertificates, autoCertificates } from '#operator/compile/hooks.ts';
import type { GatewayListener } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { emit, type Source } from '#operator/compile/engine/emit.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { emptyCertificate, secretPair } from '#operator/compile/listeners/secret-pairs.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import type { ServedListener } from '../routes/attachment.ts';
import type { Unresolved } from './client-validation.ts';
import { covers } from '../hostnames.ts';
import { managerOf } from './listener-rules.ts';
import { isTakenFrom } from './set-rivals.ts';

export interface ListenerSecrets {
  /** `namespace/name` of the Secrets that the listener may use, whether or not they exist. */
  readonly secrets: readonly string[];
  readonly unresolved: readonly Unresolved[];
}

/** `at`: the path of the listener. */
export function secretsOf(read: Reader, object: Origin, listener: GatewayListener, at: string): ListenerSecrets {
  const secrets = new Set<string>();
  const unresolved: Unresolved[] = [];
  const invalid = (...finding: Parameters<typeof diagnostic>): void => {
    unresolved.push({ reason: 'InvalidCertificateRef', finding: diagnostic(...finding) });
  };
  const references = listener.tls?.certificateRefs ?? [];
  if (references.length === 0 && managerOf(listener) === null) {
    const message =
      'a listener that terminates TLS needs a certificate; name a Secret of type kubernetes.io/tls, or give it a `hostname` and use an AutoCertManager';
    invalid('ListenerReferenceInvalid', object, `${at}.tls.certificateRefs`, message);
  }
  for (const [index, { group, kind, namespace = object.namespace, name }] of references.entries()) {
    const path = `${at}.tls.certificateRefs[${index}]`;
    if (group !== '' || kind !== 'Secret') {
      const message = `${kind}${group === '' ? '' : ` of group ${group}`} cannot hold a certificate; refer to a Secret`;
      invalid('ListenerReferenceInvalid', object, path, message);
      continue;
    }
    const refused = refusal(read, object, { kind, namespace, name }, { object, path: `${path}.namespace` });
    if (refused !== null) {
      unresolved.push({ reason: 'RefNotPermitted', finding: refused });
      continue;
    }
    secrets.add(`${namespace}/${name}`);
    const reading = secretPair(read, `${namespace}/${name}`);
    if ('code' in reading) invalid(reading.code, object, path, reading);
  }
  return { secrets: [...secrets], unresolved };
}

export function certificateName({ gateway, name }: ServedListener, secret: string): string {
  return unitName('certificate', gateway, 'listeners', name, secret);
}

/** `index`: the position of the listener in the spec. */
export function orderedCertificates(
  read: Reader,
  source: Source,
  { spec, served }: { readonly spec: GatewayListener; readonly served: ServedListener | null },
  index: number,
): AutoCertificates {
  const manager = managerOf(spec);
  if (manager === null || served === null) return { certificates: [], diagnostics: [] };
  const { placement, gateway: name, hostname } = served;
  const gateway = placement.kind === 'separate' ? { name, audience: placement.fleet } : undefined;
  const prefix = unitName('certificate', name, 'listeners', served.name);
  return autoCertificates(read, {
    source,
    path: `spec.listeners[${index}].hostname`,
    manager,
    hosts: [hostname],
    prefix,
    gateway,
  });
}

/** In order of preference. */
export function listenerCertificates(
  read: Reader,
  listener: ServedListener,
  secrets: readonly string[],
  source: Source,
): CompiledUnit[] {
  const readings = secrets.map((secret) => {
    const reading = secretPair(read, secret);
    return { secret, reading, names: 'pair' in reading ? namesFor(read, listener, reading.pair.names) : [] };
  });
  // If no certificate is valid for the hostname, the first is served: clients may pin it, or be proxies that do not verify.
  const isUncovered = listener.hostname !== '' && !readings.some(({ names }) => names.includes(listener.hostname));
  return readings.map(({ secret, reading, names }, index) => {
    const name = certificateName(listener, secret);
    if ('code' in reading) return emit('certificate', name, emptyCertificate(read, secret), [source]);
    const content = { ...reading.pair, names: isUncovered && index === 0 ? [...names, listener.hostname] : names };
    return emit('certificate', name, content, [source, reading.secret.source]);
  });
}

/** The names of a certificate that belong to the listener, and not to a more specific one on its port. */
function namesFor(read: Reader, listener: ServedListener, names: readonly string[]): string[] {
  const { hostname } = listener;
  const wildcard = hostname.replace(/^[^.]+/, '*');
  const own = names.map((name) => (name === wildcard ? hostname : name));
  return [...new Set(own)].filter((name) => covers(hostname, name) && !isTakenFrom(read, listener, name));
}
