// Rule units for one host of a RouteMember (member-claims.ts), and the findings that do not depend on its kind.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { PathContent } from '#proxy/common/contract/units/units.ts';
import { emit, type Source } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { serverBefore } from '#operator/compile/routes/hosts.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { hostRefusal } from '#operator/compile/tenancy/hosts.ts';
import { anyHost, hostMatches } from './claims.ts';
import { guardFinding } from './holder.ts';
import {
  type HostMember,
  hostShareCell,
  hostTlsFindings,
  maxMembers,
  namesOf,
  redirectName,
  ruleName,
} from './hosts.ts';
import { type IngressPort, ingressPortCell } from './listeners.ts';
import { type MemberHost, type RouteMember, tableKey } from './member-claims.ts';
import { memberId } from './member-id.ts';
import { ingressOptions } from './options.ts';

export interface HostShare {
  /** Null if the host is not served for this member. A finding says why. */
  readonly share: HostMember | null;
  /** With a `HostConflict`, another object gets the requests. */
  readonly diagnostics: readonly Diagnostic[];
  /** Ports on which an HTTPServer gets all requests for the host. */
  readonly taken: readonly IngressPort[];
}

/** For cells of level 8. If there is a share, the cell must output memberRules(), because the owner unit names them. */
export function shareOf(read: Reader, { origin, createdAt }: RouteMember, entry: MemberHost): HostShare {
  const { host, field } = entry;
  const text = host === anyHost ? 'any host' : host;
  const [match = null] = hostMatches(host);
  const share = read.get(hostShareCell, `${memberId(origin)} ${tableKey(entry)}`);
  if (share === null) {
    const crowded = `${maxMembers} older objects also have ${text}, and no more than that are served; use another host`;
    const refused = hostRefusal(read, { object: origin, createdAt }, match, field);
    return { share, diagnostics: [refused ?? diagnostic('HostConflict', origin, field, crowded)], taken: [] };
  }
  const diagnostics: Diagnostic[] = [];
  const taken: IngressPort[] = [];
  const options = read.get(ingressOptions, '');
  // Wildcards of an HTTPServer match one or more labels.
  const same = match?.kind === 'label' ? { ...match, kind: 'suffix' as const } : match;
  const ports: readonly IngressPort[] = entry.isPrivate ? ['private'] : ['http', 'https'];
  for (const port of ports) {
    const number = options[port];
    if (number === null) {
      const message =
        'the route is only for clients in the cluster, but there is no private port; use `--private-port` (`privateGateway.enabled` in the chart)';
      diagnostics.push(diagnostic('PortNotExposed', origin, field, message));
    } else if (read.get(ingressPortCell, port) !== null) {
      const server = serverBefore(read, number, same);
      const message = `HTTPServer ${server} also serves ${text} on port ${number} and takes precedence, so this route gets no requests there; use another host`;
      if (server === '') continue;
      diagnostics.push(diagnostic('HostConflict', origin, field, message));
      taken.push(port);
    } else if (port !== 'https') {
      const how = port === 'private' ? 'with TLS or on an address other than loopback' : 'with TLS';
      const message = `an HTTPServer uses port ${number} ${how}, so this route is not served there; change the port of the HTTPServer`;
      diagnostics.push(diagnostic('PortSettingConflict', origin, field, message));
    }
  }
  const place = { object: origin, path: field };
  if (share.guard !== undefined) diagnostics.push(guardFinding(share.guard, text, place));
  diagnostics.push(...hostTlsFindings(read, tableKey(entry), share, place));
  return { share, diagnostics, taken };
}

/** The rule with these paths, and its variant that redirects to https. */
export function memberRules(
  read: Reader,
  source: Source,
  {
    entry,
    share,
    paths,
  }: { readonly entry: MemberHost; readonly share: HostMember; readonly paths: readonly PathContent[] },
): CompiledUnit[] {
  const key = tableKey(entry);
  const hosts = namesOf(entry.host, share);
  const served = paths.map((path) => (share.guard?.closes === true ? { ...path, pipeline: null } : path));
  const rule = emit('rule', ruleName(share.id, key), { hosts, ipFilter: null, paths: served }, [source]);
  if (!share.redirect) return [rule];
  const redirect = { status: 308, port: read.get(ingressOptions, '').publicHttps } as const;
  const redirected = served.map((path) => ({ ...path, redirect }));
  return [rule, emit('rule', redirectName(share.id, key), { hosts, ipFilter: null, paths: redirected }, [source])];
}
