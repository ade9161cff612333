// Applies operator/compile/routes/lost-restrictions.ts to the paths of an Ingress.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { Origin, PathContent } from '#proxy/common/contract/units/units.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { meantPaths, missesRequests } from '#operator/compile/routes/literal-start.ts';
import {
  admitsNobody,
  bypassOf,
  expressionFor,
  lostRestriction,
  newBudget,
  restrictionsIn,
  type ServedPath,
} from '#operator/compile/routes/lost-restrictions.ts';
import { plainText, regexpText, segmentTexts } from '#operator/compile/routes/path-texts.ts';
import { accessAnnotations } from '../nginx/annotations/access-annotations.ts';
import { plainMatch, readPath } from '../nginx/compile/paths.ts';
import type { IngressBackend, IngressPath, IngressSpec } from '../resources/ingress.ts';
import { anyHost, hostsOfIngress } from './claims.ts';
import { competingRoutes } from './hooks.ts';
import { memberId, memberOrigin, memberTitle } from './member-id.ts';
import { servedMembers } from './order.ts';

interface IngressHost {
  readonly origin: Origin;
  readonly spec: IngressSpec;
  readonly host: string;
  /** An Ingress of the host has turned its paths into regular expressions. */
  readonly hasRegexps: boolean;
}

/** The paths that respond with 503 in place of the restricted paths of one host. Adds their errors to `found`. */
export function closedStarts(read: Reader, at: IngressHost, found: Diagnostic[]): PathContent[] {
  const { origin, spec, host, hasRegexps } = at;
  const budget = newBudget();
  let others: ServedPath[] | undefined;
  const served = (): ServedPath[] =>
    (others ??= [
      ...ingressPaths(read, host, at),
      ...read.provided(competingRoutes).flatMap((routes) => routes.pathsOnHost(read, host)),
    ]);
  const rules = spec.rules.filter((rule) => (rule.host || anyHost) === host);
  return rules.flatMap(({ index, paths, unrooted = [] }) =>
    [...paths, ...unrooted].flatMap((path): PathContent[] => {
      if (!missesRequests(path.path) || path.challenge) return [];
      if (paths.includes(path) && matchOf(spec, path, hasRegexps).pathRegexp !== undefined) return [];
      const { texts, length } = meantPaths(path.path);
      const restrictions = () => restrictionsOf(read, origin, spec, path.backend);
      const lost = { texts, rank: length, conditions: [], restrictions };
      const bypass = bypassOf(lost, served, budget);
      if (bypass === undefined) return [];
      const field = `spec.rules[${index}].http.paths[${path.index}].path`;
      found.push(lostRestriction({ object: origin, path: field }, lost, bypass));
      // It only just outranks the open path, so that longer paths keep their requests.
      return [
        { ...openPath, pipeline: null, pathRegexp: expressionFor(texts), pathLength: Math.max(bypass.rank, 0) + 1 },
      ];
    }),
  );
}

/** The paths of all members of a host. They rank by their length. The spec in `own` replaces the stored one. */
export function ingressPaths(read: Reader, host: string, own?: IngressHost): ServedPath[] {
  const members = Array.from(servedMembers(read, host), ([, claim]) => claim);
  const hasRegexps = members.some(({ nginx }) => nginx?.regexp === true);
  return members.flatMap(({ id, places }): ServedPath[] => {
    const origin = memberOrigin(id);
    const title = memberTitle(id);
    const stored = origin.kind === 'Ingress' ? find(read, 'Ingress', origin.namespace, origin.name) : null;
    const spec = own !== undefined && memberId(own.origin) === id ? own.spec : stored?.object?.spec;
    if (spec === undefined) {
      return places.map(({ key, only }) => {
        const path = key.slice(key.indexOf(' ') + 1);
        const match = key.startsWith('Exact ') ? { path } : { pathPrefix: path };
        return { title, ...ranked(match), conditions: only === undefined ? [] : [only], restrictions: () => [] };
      });
    }
    const servedBy = (backend: IngressBackend) => ({
      title,
      conditions: [],
      restrictions: () => restrictionsOf(read, origin, spec, backend),
    });
    const paths = hostsOfIngress(spec).get(host)?.paths ?? [];
    return [
      ...paths.map(({ path }) => ({ ...servedBy(path.backend), ...ranked(matchOf(spec, path, hasRegexps)) })),
      ...(spec.defaultBackend === null
        ? []
        : [{ ...servedBy(spec.defaultBackend), texts: segmentTexts('/'), rank: -1 }]),
    ];
  });
}

type Match = ReturnType<typeof plainMatch>;

function matchOf({ nginx, settings }: IngressSpec, path: IngressPath, hasRegexps: boolean): Match {
  if (nginx === null || settings.rewriteTarget !== '') return plainMatch(path);
  return readPath(path, nginx, hasRegexps).matches[0] ?? {};
}

function ranked({ path, pathPrefix = '/', pathRegexp, pathLength = 0 }: Match): Pick<ServedPath, 'texts' | 'rank'> {
  if (path !== undefined) return { texts: [plainText('exact', path)], rank: Infinity };
  if (pathRegexp === undefined) return { texts: segmentTexts(pathPrefix), rank: pathPrefix.length };
  return { texts: [regexpText(pathRegexp.replace('(?i)', ''))], rank: pathLength };
}

function restrictionsOf(read: Reader, { namespace }: Origin, spec: IngressSpec, backend: IngressBackend): string[] {
  const passed = [...(spec.filters ?? []), ...(backend.kind === 'Pipeline' ? [backend] : [])];
  const own = spec.nginx === null ? [] : accessAnnotations(spec.nginx, namespace);
  // The restriction of a closed Ingress is invalid, so nothing more is known about it.
  return [...(spec.closed ? [admitsNobody] : own), ...restrictionsIn(read, namespace, passed)];
}
