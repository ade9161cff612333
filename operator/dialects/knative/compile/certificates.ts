// Certificates of a Knative Ingress: one live unit for each Secret, served only for the public hosts that the object has.

import { wildcardOf } from '#operator/dialects/ingress/compile/tls-hosts.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { hostName, type KnativeRule } from '../routes.ts';
import type { KnativeIngressSpec } from '../resource.ts';
import { emit, type Output, type Source } from '#operator/compile/engine/emit.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { secretFindings } from '#operator/dialects/ingress/compile/tls.ts';
import { emptyCertificate, secretPair } from '#operator/compile/listeners/secret-pairs.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

/** Matches the number of entries for which the source fetches Secrets. */
const maxEntries = 1024;

/** `rules` contains only the hosts that the object holds. */
export function knativeCertificates(
  read: Reader,
  source: Source,
  { tls, rules }: { readonly tls: KnativeIngressSpec['tls']; readonly rules: readonly KnativeRule[] },
): Output {
  const { origin } = source;
  const hostsOf = (isPublic: boolean): string[] =>
    rules.flatMap((rule) => (rule.isPublic === isPublic ? rule.hosts : []));
  const [publicHosts, privateHosts] = [hostsOf(true), new Set(hostsOf(false))];
  const names = new Map<string, Set<string>>();
  const diagnostics: Diagnostic[] = [];
  if (tls.length > maxEntries) {
    const message = `there are ${tls.length} entries, and only ${maxEntries} are used; merge some of them`;
    diagnostics.push(diagnostic('InvalidField', origin, 'spec.tls', message));
  }
  for (const [index, entry] of tls.slice(0, maxEntries).entries()) {
    const place = { object: origin, path: `spec.tls[${index}]` };
    const configured = new Set(entry.hosts.map(hostName));
    const hosts = publicHosts.filter(
      (host) => configured.size === 0 || configured.has(host) || configured.has(wildcardOf(host)),
    );
    if (hosts.length === 0) {
      if ([...configured].some((host) => privateHosts.has(host))) {
        const message =
          'the private gateway has no TLS port, so hosts inside the cluster are only served with plain HTTP';
        diagnostics.push(diagnostic('NotYetActive', origin, place.path, message));
      }
      continue;
    }
    const target = { kind: 'Secret', namespace: entry.secretNamespace || origin.namespace, name: entry.secretName };
    const refused = refusal(read, origin, target, { ...place, path: `${place.path}.secretNamespace` });
    if (refused !== null) {
      diagnostics.push(refused);
      continue;
    }
    const secret = `${target.namespace}/${target.name}`;
    const named = { ...place, path: `${place.path}.secretName` };
    diagnostics.push(...secretFindings(read, secret, { hosts, issued: false }, named));
    names.set(secret, new Set([...(names.get(secret) ?? []), ...hosts]));
  }
  const units = Array.from(names, ([secret, hosts]) => {
    const name = unitName('certificate', origin.namespace, origin.name, 'tls', secret);
    const reading = secretPair(read, secret);
    if ('code' in reading) return emit('certificate', name, emptyCertificate(read, secret), [source]);
    return emit('certificate', name, { ...reading.pair, names: [...hosts] }, [source, reading.secret.source]);
  });
  return { units, diagnostics };
}
