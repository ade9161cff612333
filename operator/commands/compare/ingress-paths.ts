// The hosts and paths of Ingresses, used to generate requests and group results. Grouping only approximates the routing
// of the two gateways: the longest matching path wins.

import { wwwCounterpart } from '#operator/dialects/ingress/nginx/compile/claims.ts';
import type { IngressSpec } from '#operator/dialects/ingress/resources/ingress.ts';
import { readIngress } from '#operator/dialects/ingress/resources/read-ingress.ts';
import { regexpProblem } from '#operator/dialects/ingress/nginx/annotations/values.ts';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { hasNginxClass } from '#operator/dialects/ingress/nginx/annotations/class.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { Input } from '../input/read-input.ts';

export interface IngressPlace {
  /** `namespace/name`. */
  readonly ingress: string;
  readonly host: string;
  readonly path: string;
  readonly exact: boolean;
  /** `$proxy_upstream_name` in the log of ingress-nginx. */
  readonly upstream: string;
  readonly matches: (path: string) => boolean;
}

/** Placeholder for the wildcard of a host, and for paths that no rule names. */
const madeUp = 'easegress-compare';

export class IngressPaths {
  private readonly all: readonly IngressPlace[];
  private readonly hosts: readonly string[];
  private readonly byHost: ReadonlyMap<string, readonly IngressPlace[]>;
  private readonly byUpstream: ReadonlyMap<string, readonly IngressPlace[]>;

  constructor(input: Input | null) {
    const ingresses = input === null ? [] : ingressesOf(input);
    this.all = ingresses.flatMap(placesOf);
    this.hosts = [...new Set(ingresses.flatMap(hostsOf))];
    const ordered = this.all.toSorted((a, b) => b.path.length - a.path.length || Number(b.exact) - Number(a.exact));
    this.byHost = Map.groupBy(ordered, ({ host }) => host);
    this.byUpstream = Map.groupBy(ordered, ({ upstream }) => upstream);
  }

  /** Requests each path and one below it, which reveals rewrites, then `/` on each host, which may redirect. */
  requests(): { host: string; target: string }[] {
    const ofPaths = this.all.flatMap(({ host, path, exact, matches }) => {
      const start = exact ? path : exampleOf(path);
      const below = `${start.replace(/\/$/, '')}/${madeUp}`;
      return (matches(below) ? [start, below] : [start]).map((target) => ({ host: exampleHost(host), target }));
    });
    return [...ofPaths, ...this.hosts.map((host) => ({ host: exampleHost(host), target: '/' }))];
  }

  ingressOf(authority: string, target: string): string | undefined {
    const host = authority.replace(/:\d+$/, '');
    const places = this.byHost.get(host) ?? this.byHost.get(host.replace(/^[^.]+/, '*')) ?? this.byHost.get('');
    return matching(places, target)?.ingress;
  }

  /** The default log format of ingress-nginx names the backend, but not the host. */
  hostOf(upstream: string, target: string): string | undefined {
    const place = matching(this.byUpstream.get(upstream), target);
    return place === undefined ? undefined : exampleHost(place.host);
  }
}

function matching(places: readonly IngressPlace[] | undefined, target: string): IngressPlace | undefined {
  const [path = ''] = target.split('?', 1);
  return places?.find(({ matches }) => matches(path));
}

interface Ingress {
  readonly namespace: string;
  readonly name: string;
  readonly spec: IngressSpec;
}

function ingressesOf({ objects, checked, compiler }: Input): Ingress[] {
  const options = compiler.ingress?.nginx;
  return objects
    .filter((one) => checked.has(keyOf(one)) && hasNginxClass(one, options))
    .flatMap(({ namespace, name, spec: configured, annotations }) => {
      const spec = readIngress(configured, annotations, options).value;
      return spec === null ? [] : [{ namespace, name, spec }];
    });
}

function placesOf({ namespace, name, spec }: Ingress): IngressPlace[] {
  return spec.rules.flatMap(({ host, paths }) =>
    paths.map(({ path, type, backend }) => ({
      ingress: `${namespace}/${name}`,
      host,
      path,
      exact: type === 'Exact',
      upstream: backend.kind === 'service' ? `${namespace}-${backend.name}-${backend.port}` : '-',
      matches: type === 'Exact' ? (asked: string) => asked === path : matcherOf(path),
    })),
  );
}

/** Includes aliases. `` stands for unknown hosts, which a default backend may serve. */
function hostsOf({ spec: { rules, defaultBackend, nginx } }: Ingress): string[] {
  const hosts = rules.map(({ host }) => host);
  const route = nginx?.route;
  const counterparts = hosts.flatMap(
    (host) => (route === undefined || host === '' ? null : wwwCounterpart(route, host)) ?? [],
  );
  return [...hosts, ...(route?.aliases ?? []), ...counterparts, ...(defaultBackend === null ? [] : [''])];
}

const special = /[\\^$*+?()[\]{}|]/;

export function matcherOf(path: string): (asked: string) => boolean {
  if (special.test(path) && regexpProblem(path) === '') {
    const pattern = compile(`(?i)^${path}`);
    return (asked) => {
      beginEffort();
      return pattern.test(asked);
    };
  }
  const folder = exampleOf(path).replace(/\/?$/, '/');
  return (asked) => `${asked}/`.startsWith(folder);
}

/** For a regular expression, the text before its first operator, using the first of any literal alternatives. */
function exampleOf(path: string): string {
  const plain = path.replaceAll(/\((?:\?:)?([\w/-]+)(?:\|[\w/$-]*)*\)\??/g, '$1').replaceAll(/\\([./-])/g, '$1');
  const [start = ''] = plain.split(special, 1);
  return (start === plain ? start : start.replace(/\.$/, '')) || '/';
}

function exampleHost(host: string): string {
  return host === '' ? `${madeUp}.invalid` : host.replace('*', madeUp);
}
