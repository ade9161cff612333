// TLS settings of a host, from annotations of ingress-nginx. They affect every client of the host, so only the namespace that
// holds the host can set them. Within that namespace, the oldest Ingress that states a setting decides.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { HostTls } from '#proxy/common/contract/units/host-tls.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { Action } from '#proxy/filters/schemas.ts';
import { hostTlsKeys, passthroughOption } from '../annotations/groups/client-tls.ts';
import { emptyRoute, type Route } from '../annotations/route.ts';
import { translate } from '../annotations/translate.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import type { IngressPath } from '#operator/dialects/ingress/resources/ingress.ts';
import { nginxPath } from '../annotations/select.ts';
import { endpointsCell } from '#operator/compile/upstreams/endpoints.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { serviceNamed } from '#operator/compile/tenancy/references.ts';
import { anyHost, hostsOfIngress } from '#operator/dialects/ingress/compile/claims.ts';
import { portVerifiesClientsCell } from '#operator/dialects/ingress/compile/listeners.ts';
import { ignoredAnnotations } from '#operator/dialects/ingress/resources/annotations.ts';
import { type NginxShare, unreachedProtections } from './host.ts';
import { lookupFor } from './objects.ts';
import { ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { memberOrigin } from '#operator/dialects/ingress/compile/member-id.ts';
import { attachedTitles } from '#operator/dialects/ingress/compile/attached.ts';
import { withForeignProtections } from '#operator/dialects/ingress/compile/foreign.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';

interface Member {
  readonly origin: Origin;
  readonly route: Readonly<Route>;
  readonly paths: readonly IngressPath[];
  readonly closed: boolean;
  readonly isNginxClass: boolean;
  /** The first filter that is attached to the Ingress, for messages. */
  readonly attached?: string | undefined;
}

export interface HostTlsReading {
  readonly tls: HostTls | undefined;
  readonly diagnostics: readonly Diagnostic[];
}

interface MemberShare {
  readonly id: string;
  readonly nginx: NginxShare | undefined;
}

/** `holder`: the namespace that holds the host. `shares` are sorted by age. */
export function hostTlsOf(read: Reader, host: string, holder: string, shares: readonly MemberShare[]): HostTlsReading {
  const members = shares.map((share) => memberOf(read, host, share));
  if (read.get(portVerifiesClientsCell, '')) {
    const why = 'the HTTPS port verifies client certificates for all hosts; move that setting to another port';
    return { tls: undefined, diagnostics: members.flatMap((member) => notApplied(member, undefined, why)) };
  }
  const own = members.filter(({ origin }) => origin.namespace === holder);
  const others = members.filter(({ origin }) => origin.namespace !== holder);
  const stating = (key: string): Member | undefined => own.find((member) => keysOf(member).includes(key));
  const clients = stating('auth-tls-secret')?.route.tls.clients;
  const ciphers = stating('ssl-ciphers')?.route.tls.ciphers;
  const clientOrder = stating('ssl-prefer-server-ciphers')?.route.tls.clientOrder;
  const tls: HostTls = {
    ...(clients && { clients }),
    ...(ciphers && { ciphers }),
    ...(clientOrder && { clientOrder }),
  };
  const why = `namespace ${holder} has ${host} and decides its TLS settings; set the same there`;
  const diagnostics = others.flatMap((member) => notApplied(member, clients?.id, why));
  const passing = stating('ssl-passthrough');
  if (passing !== undefined) {
    const target = passthroughTarget(read, host, passing, own);
    if ('obstacle' in target) {
      const message = `TLS for ${host} ends at the gateway, because ${target.obstacle}`;
      diagnostics.push(diagnostic('AnnotationNotApplied', passing.origin, pathOf('ssl-passthrough'), message));
    } else {
      read.hold(endpointsCell, target.endpoints);
      tls.passthrough = unitName('endpoints', target.endpoints);
      const message = `TLS for ${host} is passed through to the backend of \`/\`, so the other paths and the restrictions of this Ingress do not apply to HTTPS`;
      for (const { origin } of [...own.filter((member) => restricts(member, target.root)), ...others]) {
        diagnostics.push(diagnostic('AnnotationOverruled', origin, 'spec.rules', message));
      }
    }
  }
  return { tls: Object.keys(tls).length === 0 ? undefined : tls, diagnostics };
}

function memberOf(read: Reader, host: string, { id, nginx: share }: MemberShare): Member {
  const origin = memberOrigin(id);
  if (origin.kind !== 'Ingress') return otherMember(origin);
  const { spec, annotations = {} } = find(read, 'Ingress', origin.namespace, origin.name)?.object ?? {};
  const paths = spec === undefined ? undefined : hostsOfIngress(spec).get(host)?.paths;
  if (spec === undefined || paths === undefined)
    return { origin, route: emptyRoute(), paths: [], closed: true, isNginxClass: false };
  let { nginx } = spec;
  if (nginx?.needsObjects === true) {
    const options = read.get(ingressOptions, '').nginx;
    nginx = translate(nginx.configured, { options, isNginxClass: nginx.isNginxClass, lookup: lookupFor(read, origin) });
  }
  const route = nginx?.route ?? emptyRoute();
  // A protection of another controller or namespace may close paths of this host, and passing TLS through would open them again.
  const rules = paths.map(({ rule, path }) => ({ ...rule, paths: [path] }));
  const { findings } = withForeignProtections(read, origin, { ...spec, rules, defaultBackend: null });
  const unreached = share === undefined ? [] : unreachedProtections(share, ignoredAnnotations(annotations));
  const isClosedByOthers =
    findings.some(({ severity }) => severity === 'error') || unreached.some(({ closes }) => closes);
  return {
    origin,
    route: { ...route, rewriteTarget: spec.settings.rewriteTarget || route.rewriteTarget },
    paths: paths.map(({ path }) => path),
    closed: spec.closed || nginx?.closed === true || isClosedByOthers,
    isNginxClass: nginx?.isNginxClass === true,
    attached: attachedTitles(read, spec)[0],
  };
}

/** A member of another kind has no settings. Its paths count as a restriction, because passing TLS through bypasses them. */
function otherMember(origin: Origin): Member {
  return { origin, route: emptyRoute(), paths: [], closed: false, isNginxClass: false };
}

function passthroughTarget(
  read: Reader,
  host: string,
  { origin, route, isNginxClass }: Member,
  own: readonly Member[],
): { readonly endpoints: string; readonly root: IngressPath } | { readonly obstacle: string } {
  if (host === anyHost) return { obstacle: 'the rule has no host; name one' };
  const root = own.flatMap(({ paths }) => paths).find(({ path }) => path === '/' || path === '');
  if (root?.backend.kind !== 'service') return { obstacle: 'it has no path `/` with a Service; add one' };
  const closed = own.find((member) => member.closed);
  if (closed !== undefined)
    return { obstacle: `the paths of Ingress ${closed.origin.name} are closed; correct its errors` };
  const [attached] = own.flatMap((member) => member.attached ?? []);
  if (attached !== undefined)
    return { obstacle: `passing it through would bypass ${attached}; set \`backend-protocol: HTTPS\` instead` };
  // If ingress-nginx ran without its flag, these restrictions were in force.
  const guard = own.find((member) => restricts(member, root));
  if (guard !== undefined && host.startsWith('*')) {
    return {
      obstacle: `passing it through would bypass ${guard.origin.kind} ${guard.origin.name}, and ingress-nginx never does that for a wildcard`,
    };
  }
  if (guard !== undefined && route.passthrough !== 'always') {
    return {
      obstacle: `passing it through would bypass the paths or restrictions of ${guard.origin.kind} ${guard.origin.name}; if ingress-nginx did the same, set \`${passthroughOption}: "true"\` in \`nginxClass.config\``,
    };
  }
  const service = serviceNamed(read, root.backend, { object: origin, path: '' });
  if ('missing' in service) {
    return {
      obstacle: `Service ${root.backend.name} is missing, lacks the port or is of type ExternalName; use a Service with endpoints`,
    };
  }
  const { endpoints, port } = service.found;
  // On our own class, a leftover annotation must not take down a plain HTTP backend.
  const speaksTls = route.pool.serviceScheme === 'https' || /https|tls|443$/.test(`${port.name} ${port.port}`);
  if (isNginxClass || speaksTls || route.passthrough === 'always') return { endpoints, root };
  return { obstacle: 'the backend is not known to use TLS; set `backend-protocol: HTTPS`' };
}

/** Whether the Ingress keeps any request from reaching the backend of `root` as it was sent. */
function restricts({ origin, route, paths }: Member, root: IngressPath): boolean {
  const { clientSteps, addressRules, authentication, limits, entrance, serverSteps, steps } = route;
  return (
    origin.kind !== 'Ingress' ||
    [clientSteps, addressRules, authentication, limits, entrance].some((list) => list.length > 0) ||
    [...serverSteps, ...steps].some((step) => step.do.some(diverts)) ||
    route.redirect !== null ||
    route.snippets !== null ||
    (route.rewriteTarget !== '' && route.rewriteTarget !== '/') ||
    paths.some((path) => path !== root || path.type === 'Exact')
  );
}

/** Whether the action rewrites the path or responds. A 204, which answers a CORS preflight, does not count. */
function diverts({ respond, path }: Action): boolean {
  return path !== undefined || (respond !== undefined && respond.status !== 204);
}

/** `policy`: ID of the settings with which the host verifies clients. */
function notApplied(member: Member, policy: string | undefined, why: string): Diagnostic[] {
  const { origin, route } = member;
  return keysOf(member).flatMap((key) => {
    if (key !== 'auth-tls-secret')
      return diagnostic('AnnotationNotApplied', origin, pathOf(key), `is not applied: ${why}`);
    if (route.tls.clients === undefined || route.tls.clients.id === policy) return [];
    return diagnostic('ForeignProtection', origin, pathOf(key), `no client certificate is accepted: ${why}`);
  });
}

function keysOf({ route }: Member): string[] {
  return route.hostSettings.map(({ keys }) => keys[0]).filter((key) => hostTlsKeys.has(key));
}

function pathOf(key: string): string {
  return formatPath(nginxPath(key));
}
