// What mutual TLS adds to the units of a mesh service. The receiver decides by the caller's certificate, so a caller that
// avoids its own sidecar gains nothing.

import { anonymousCaller, gatewayId, meshUpstreamTls, workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { ListenerContent, PathContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { accountsOf, globalTenant, type MeshService } from '../resources/service-mesh.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { DirectoryEntry, ServiceClaim } from './claims.ts';
import { servicesNamed } from './directory.ts';

export function connectionTo({ service, mode, source }: ServiceClaim): Partial<UpstreamContent> {
  if (mode === 'disable') return {};
  const ids = accountsOf(service).map((account) => workloadId(source.origin.namespace, account));
  return { endpointScheme: 'https', tls: meshUpstreamTls(ids) };
}

/** With `disable` the listener still accepts TLS, because callers see a change of mode at other times. */
export function incomingTls({ mode }: ServiceClaim): Pick<ListenerContent, 'meshTls'> {
  return { meshTls: mode === 'strict' ? 'strict' : 'permissive' };
}

/** Servers disagree on the meaning of dot segments, so such a path could lead out of the allowed ones. */
const dotSegment = String.raw`[/\\]\.\.?(?:[/\\;]|$)`;

interface Pipelines {
  readonly application: string | null;
  /** Creates the pipeline that responds with 403. */
  readonly forbidden: () => string | null;
}

/** Callers that have no path get 404, as for a service that does not exist. */
export function incomingPaths(read: Reader, claim: ServiceClaim, { application, forbidden }: Pipelines): PathContent[] {
  const { service, mode, source } = claim;
  const { namespace } = source.origin;
  const open = { ...openPath, pipeline: application };
  if (mode === 'disable' || service.tenant === globalTenant) return [open];
  const named = ({ from }: Grant) => from.flatMap((reference) => servicesNamed(read, reference, namespace));
  const tenant = servicesNamed(read, '*', namespace).filter((entry) => entry.tenant === service.tenant);
  const unlimited = idsOf([...tenant, ...service.allow.filter((grant) => !isLimited(grant)).flatMap(named)]);
  // The gateway only makes calls on behalf of routes in this namespace (ingress.ts).
  const first = { ...open, callers: [...(mode === 'permissive' ? [anonymousCaller] : []), gatewayId, ...unlimited] };
  const limited = service.allow.filter((grant) => isLimited(grant) && named(grant).length > 0);
  if (limited.length === 0) return [first];
  const refused = { ...openPath, callers: idsOf(limited.flatMap(named)), pipeline: forbidden() };
  const granted = limited.map((grant) => ({
    ...open,
    callers: idsOf(named(grant)),
    methods: grant.methods,
    pathRegexp: grant.pathRegex === undefined ? '' : `^(?:${grant.pathRegex})$`,
  }));
  return [first, { ...refused, pathRegexp: dotSegment }, ...granted, refused];
}

type Grant = MeshService['allow'][number];

function isLimited({ methods, pathRegex }: Grant): boolean {
  return methods.length > 0 || pathRegex !== undefined;
}

function idsOf(services: readonly DirectoryEntry[]): string[] {
  const ids = services.flatMap(({ namespace, accounts }) => accounts.map((account) => workloadId(namespace, account)));
  return [...new Set(ids)].toSorted();
}
