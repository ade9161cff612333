// The certificates that an Ingress gets by ACME, and an owner without rules that adds them to the HTTPS port.

import { type Output, emit } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { Parsed } from '#operator/compile/engine/inputs.ts';
import { autoCertificates } from '#operator/compile/hooks.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { autoCertAnnotation } from '#operator/resources/auto-cert.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { wwwCounterpart } from '../nginx/compile/claims.ts';
import type { IngressSpec } from '../resources/ingress.ts';
import { anyHost, hostsOfIngress } from './claims.ts';
import { hostShareCell } from './hosts.ts';
import { ingressPortCell } from './listeners.ts';
import { oldestOf } from './order.ts';
import { certifiedHosts, wildcardOf } from './tls-hosts.ts';
import { hasCertificate } from './tls.ts';

export function autoCertUnits(read: Reader, { object, source }: Parsed<'Ingress'>): Output {
  const configured = object?.spec.autoCert;
  const listener = configured === undefined ? null : read.get(ingressPortCell, 'https');
  if (object === null || configured === undefined || listener === null) return { units: [], diagnostics: [] };
  const { namespace, name, createdAt } = object;
  const id = `${namespace}/${name}`;
  const hosts = configured.hosts.filter((host) => read.get(hostShareCell, `${id} ${host}`) !== null);
  const aliases = furtherNames(read, id, object.spec);
  if (hosts.length + aliases.size === 0 && (configured.hosts.length > 0 || certifiedHosts(object.spec).size > 0))
    return { units: [], diagnostics: [] };
  const path = formatPath(['metadata', 'annotations', autoCertAnnotation]);
  const prefix = unitName('certificate', namespace, `Ingress:${name}`);
  const { certificates, diagnostics } = autoCertificates(read, {
    source,
    path,
    manager: configured.manager,
    hosts,
    aliases,
    prefix,
  });
  const content = {
    ...ownerContent(listener, { rank: 1, createdAt, key: id }, []),
    certificates: [...certificates],
  };
  return {
    units:
      certificates.length === 0 ? [] : [emit('owner', unitName('owner', 'Ingress', id, 'autoCert'), content, [source])],
    diagnostics,
  };
}

/**
 * Names that the Ingress serves without a rule or a certificate of their own: aliases, the source of a `www` redirect,
 * and hosts in `tls` that reach a wildcard rule or the default backend.
 */
function furtherNames(read: Reader, id: string, spec: IngressSpec): Set<string> {
  const ruled = hostsOfIngress(spec);
  const shareOf = (host: string) => (ruled.has(host) ? read.get(hostShareCell, `${id} ${host}`) : null);
  const route = spec.nginx?.route;
  const aliases = [...ruled.keys()].flatMap((host) => {
    const configured = new Set(route === undefined ? [] : [...route.aliases, wwwCounterpart(route, host)]);
    return shareOf(host)?.nginx?.aliases.filter((alias) => configured.has(alias)) ?? [];
  });
  const listed = spec.tls
    .flatMap(({ hosts }) => hosts)
    .filter((host) => oldestOf(read, host) === null && (shareOf(wildcardOf(host)) ?? shareOf(anyHost)) !== null);
  const secured = new Set([...certifiedHosts(spec).values()].flat());
  const isCovered = (name: string): boolean =>
    ruled.has(name) || secured.has(name) || secured.has(wildcardOf(name)) || hasCertificate(read, id, name);
  return new Set([...aliases, ...listed].filter((name) => !isCovered(name)));
}
