// Which AutoCertManager serves an object, and what the operator needs to act for a manager. Proxies get none of this.

import { type Diagnostic, diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import type { SourcedText } from '#proxy/common/primitives/schema/sourced-text.ts';
import { expiringOfConnection } from '#proxy/common/contract/units/expiring.ts';
import { pemField } from '#operator/compile/pem-field.ts';
import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, type InputKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { Group } from '#operator/compile/engine/group.ts';
import { type Parsed, find, objects } from '#operator/compile/engine/inputs.ts';
import type { AutoCertRequest } from '#operator/compile/hooks.ts';
import { optionalText } from '#operator/compile/pipelines/values.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import { operatorNamespace } from '#operator/compile/tenancy/options.ts';
import { sharedObjectHint } from '#operator/compile/tenancy/shared-objects.ts';
import { reachOf } from '#operator/compile/tenancy/servers.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { DnsProvider, ManagerSpec } from '../resources/manager.ts';

/** Names of the valid managers, oldest first. Key: the namespace. */
export const managers: InputKind<Group<string> | null> = { name: 'auto-cert-managers', level: 0, absent: null };

/** An AutoCertManager with the values of its `valueFrom` references. */
export interface ResolvedManager {
  readonly spec: ManagerSpec;
  readonly ca: string;
  readonly hmacKey: string;
  /** The secrets of the DNS providers, in the order of `domains`. */
  readonly secrets: readonly string[];
  /** With strict tenancy, the only hosts inside the cluster that it may connect to. Null = all. */
  readonly inside: readonly string[] | null;
}

export function serverOf({ nsAddress }: Pick<DnsProvider, 'nsAddress'>): { host: string; port: number } {
  const { hostname, port } = new URL(`dns://${nsAddress}`);
  return { host: unbracketed(hostname).toLowerCase(), port: Number(port) || 53 };
}

/** Resolves a manager, and publishes it as a fact unless it has errors. Key: the object key. */
export const managerCell: CellKind<Output> = {
  name: 'auto-cert-manager',
  level: levels.objects,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'AutoCertManager'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { spec } = parsed.object;
    const { origin } = parsed.source;
    const faults: Diagnostic[] = [];
    const resolved = (value: SourcedText | undefined, path: string): string => {
      const text = optionalText(read, value ?? '', origin);
      if (typeof text === 'string') return text.trim();
      faults.push(diagnostic('ValueNotFound', origin, `spec.${path}.valueFrom`, text.missing));
      return '';
    };
    const hosts = [
      new URL(spec.directoryURL).hostname,
      ...spec.domains.flatMap(({ dnsProvider }) => (dnsProvider === undefined ? [] : serverOf(dnsProvider).host)),
    ];
    const isInside = (host: string): boolean => {
      const reach = reachOf(read, host, origin, { object: origin, path: 'spec' });
      if ('refused' in reach) faults.push(reach.refused);
      return !('refused' in reach) && reach.outside !== true;
    };
    const access: ResolvedManager = {
      spec,
      ca: pemField(resolved(spec.ca, 'ca'), 'ca', { object: origin, path: 'spec.ca' }, faults),
      hmacKey: resolved(spec.externalAccount?.hmacKey, 'externalAccount.hmacKey'),
      secrets: spec.domains.map(({ dnsProvider }, index) =>
        resolved(dnsProvider?.secret, `domains[${index}].dnsProvider.secret`),
      ),
      inside:
        isStrict(read) && origin.namespace !== read.get(operatorNamespace, '')
          ? [...new Set(hosts)].filter(isInside)
          : null,
    };
    return {
      units: [],
      diagnostics: [...parsed.diagnostics, ...faults],
      facts: faults.length === 0 ? { ...access, expiring: expiringOfConnection(access) } : undefined,
    };
  },
};

/** A manager serves its own namespace, and one in the operator's namespace serves all. Others need a ReferenceGrant. */
export function managerFor(read: Reader, request: AutoCertRequest): TypedObject<'AutoCertManager'> | Diagnostic {
  const { origin } = request.source;
  const { manager: configured, path } = request;
  const shared = read.get(operatorNamespace, '');
  const [name = '', namespace] = configured.split('/', 2).toReversed();
  if (namespace !== undefined && namespace !== shared) {
    const refused = refusal(read, origin, { kind: 'AutoCertManager', namespace, name }, { object: origin, path });
    if (refused !== null) return refused;
  }
  for (const each of namespace === undefined ? [origin.namespace, shared] : [namespace]) {
    const chosen = configured === 'true' ? (read.get(managers, each)?.first()?.value ?? '') : name;
    const found = find(read, 'AutoCertManager', each, chosen)?.object ?? null;
    if (found !== null) return found;
  }
  const which =
    configured === 'true'
      ? `no valid AutoCertManager in namespace ${origin.namespace}`
      : `no valid AutoCertManager ${configured}`;
  const chart = sharedObjectHint(read, 'acme.enabled');
  return diagnostic('AutoCertUnavailable', origin, path, `there is ${which}; create one with your \`email\`${chart}`);
}

/** The manager that serves namespaces without one. */
export function sharedManager(read: Reader): TypedObject<'AutoCertManager'> | null {
  const namespace = read.get(operatorNamespace, '');
  return find(read, 'AutoCertManager', namespace, read.get(managers, namespace)?.first()?.value ?? '')?.object ?? null;
}
