// Units, findings and facts of a TCPRoute, UDPRoute or TLSRoute. It has an owner on each listener. Where several routes have
// the same port or hostname, the proxy gives the connections to the oldest.

import { type Diagnostic, diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import { type Output, type Source, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { type Parsed, objects } from '#operator/compile/engine/inputs.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { type StreamPlan, streamUnits } from '#operator/compile/routes/stream-units.ts';
import { grantedServices } from '#operator/compile/tenancy/grants.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { rivalryKeys, streamRivals } from '../claims.ts';
import type { Fault, RouteFacts, RouteReference } from '../facts.ts';
import { hostMatchOf } from '../hostnames.ts';
import { backendIdentity } from '../gateways/client-certificate.ts';
import { attachmentCell } from './attach.ts';
import type { AttachedListener, ServedListener } from './attachment.ts';
import { streamBackend } from './backends.ts';
import { foreignFindings } from './foreign.ts';
import { hostVerdict } from './route-hosts.ts';
import { certificateNamespaces, distinct, parentFacts } from './routes.ts';

type StreamRoute = TypedObject<'TCPRoute'> | TypedObject<'UDPRoute'> | TypedObject<'TLSRoute'>;

interface Compiling {
  readonly read: Reader;
  readonly route: StreamRoute;
  readonly source: Source;
  readonly diagnostics: Diagnostic[];
  readonly unresolved: Fault<RouteReference>[];
  readonly serving: Set<ServedListener>;
}

/** Key: the route's object key. */
export const streamRouteCell: CellKind<Output> = {
  name: 'gateway-stream-route',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<StreamRoute['kind']> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { object: route, source } = parsed;
    const attachment = read.get(attachmentCell, key);
    const diagnostics = [...parsed.diagnostics, ...attachment.diagnostics];
    if (attachment.parents.length === 0)
      return { units: [], diagnostics: attachment.diagnostics.length === 0 ? [] : diagnostics };
    const compiling: Compiling = { read, route, source, diagnostics, unresolved: [], serving: new Set() };
    // An unreadable route has lost its hostnames, and would take those of all others.
    const listeners = route.spec.fault === null ? attachment.listeners : [];
    const units = listeners.flatMap((attached) => listenerUnits(compiling, attached));
    // Status reports on references even if the route is not served.
    if (units.length === 0) backendsOf(compiling, false, '');
    const message =
      route.spec.fault ??
      route.spec.closed ??
      diagnostics.find(({ code }) => code === 'ForeignProtection')?.message ??
      null;
    const facts: RouteFacts = {
      kind: 'route',
      parents: parentFacts(attachment, compiling.serving),
      refused: message === null ? undefined : { reason: 'UnsupportedValue', message },
      unresolved: compiling.unresolved[0],
    };
    return { units, diagnostics: distinct(diagnostics), facts };
  },
};

function listenerUnits(compiling: Compiling, attached: AttachedListener): CompiledUnit[] {
  const { read, route, source, diagnostics } = compiling;
  const { listener, hostnames } = attached;
  const { stream: mode = 'tcp', unit } = listener;
  const shares = hostnames.flatMap((hostname) => {
    if (route.kind !== 'TLSRoute') return [{ hostname, except: [], isTaken: hasOlderRival(compiling, unit, '') }];
    const verdict = hostVerdict(read, { route, origin: source.origin, listener, hostname });
    diagnostics.push(...verdict.diagnostics);
    if (verdict.share === null) return [];
    return [
      { hostname, except: verdict.share.except, isTaken: verdict.isTaken ?? hasOlderRival(compiling, unit, hostname) },
    ];
  });
  if (shares.length === 0) return [];
  const { settings, ipFilter, closed } = route.spec;
  const found = backendsOf(compiling, mode === 'terminate', backendIdentity(read, listener.gateway));
  const foreign = route.spec.rules.flatMap((rule) => foreignFindings(read, source.origin, listener, rule));
  diagnostics.push(...foreign);
  const backends = closed === null && foreign.every(({ severity }) => severity !== 'error') ? found : [];
  if (shares.some(({ isTaken }) => !isTaken) && backends.some(({ endpoints }) => endpoints !== null))
    compiling.serving.add(listener);
  const exceptHosts = [...new Set(shares.flatMap(({ except }) => except))];
  const grants = grantedServices(read, source.origin);
  const isGuarded = mode === 'terminate' && listener.placement.kind === 'shared' && isStrict(read);
  const plan: StreamPlan = {
    name: `${keyOf(route)}/${listener.gateway}/${listener.name}`,
    listener: unit,
    precedence: { rank: 1, createdAt: route.createdAt, key: `${route.namespace}/${route.name} ${route.kind}` },
    hosts: shares.flatMap(({ hostname }) => hostMatchOf(hostname) ?? []),
    ipFilter,
    stream: {
      ...settings,
      mode,
      backends,
      ...(exceptHosts.length > 0 && { exceptHosts }),
      ...(grants.length > 0 && { grants }),
    },
    certificateNamespaces: isGuarded ? certificateNamespaces(route.namespace, [attached]) : undefined,
  };
  return streamUnits(plan, source);
}

/** An invalid backend keeps its share, as the specification requires. */
function backendsOf(
  { read, route, source, diagnostics, unresolved }: Compiling,
  terminates: boolean,
  gateway: string,
): StreamContent['backends'] {
  return route.spec.rules.flatMap(({ backendRefs }, rule) =>
    backendRefs.flatMap((ref, index) => {
      const use = { route: source.origin, path: `spec.rules[${rule}].backendRefs[${index}]`, gateway };
      const found = streamBackend(read, ref, use, terminates);
      if ('type' in found) {
        diagnostics.push(...found.diagnostics);
        if (found.unresolved !== null) unresolved.push(found.unresolved);
      }
      return ref.weight === 0 ? [] : [{ ...('type' in found ? { endpoints: null } : found), weight: ref.weight }];
    }),
  );
}

/** Whether an older route has the same port or hostname. If so, a finding is added to `diagnostics`. */
function hasOlderRival({ read, route, source, diagnostics }: Compiling, unit: string, hostname: string): boolean {
  const [group = ''] = rivalryKeys(route.kind, route.spec.hostnames.includes(hostname) ? [hostname] : []);
  const own = keyOf(route);
  for (const [, other] of read.get(streamRivals, group)?.entries() ?? []) {
    if (other === own) break;
    const { listeners } = read.get(attachmentCell, other);
    if (!listeners.some((each) => each.listener.unit === unit && each.hostnames.includes(hostname))) continue;
    const message = `the older ${other.replace('/', ' ')} has the same ${hostname === '' ? 'port' : `hostname ${hostname}`} and gets all of its traffic; delete one of the two, or give one route several \`backendRefs\``;
    diagnostics.push(diagnostic('HostConflict', source.origin, 'spec.parentRefs', message));
    return true;
  }
  return false;
}
