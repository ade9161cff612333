// Where a function is reached: its hosts and its path, with defaults applied. compile routes by them, and status shows them.

import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import type { FunctionSpec } from './spec.ts';

interface Routed {
  readonly namespace: string;
  readonly name: string;
  readonly spec: Pick<FunctionSpec, 'route' | 'traffic'>;
}

export interface FunctionHost {
  /** Normalized. `*` means any host. */
  readonly host: string;
  /** The tag in `traffic` that the host selects, or ``. */
  readonly tag: string;
  /** Field that states the host, for findings. */
  readonly field: string;
}

export function routePath({ namespace, name, spec }: Routed): string {
  return spec.route.path ?? (spec.route.hosts.length === 0 ? `/fn/${namespace}/${name}` : '/');
}

/** The configured hosts, then `<tag>-<host>` for each tag. No duplicates. Empty if the function has no route. */
export function routeHosts({ spec: { route, traffic } }: Pick<Routed, 'spec'>): readonly FunctionHost[] {
  if (route.visibility === 'none') return [];
  if (route.hosts.length === 0) return [{ host: '*', tag: '', field: 'spec.route' }];
  const configured = route.hosts.map((host, index) => ({
    host: hostName(host),
    tag: '',
    field: `spec.route.hosts[${index}]`,
  }));
  const exact = configured.filter(({ host }) => !host.startsWith('*'));
  const tagged = traffic.flatMap(({ tag }, index) =>
    tag === undefined
      ? []
      : exact.map(({ host }) => ({ host: `${tag}-${host}`, tag, field: `spec.traffic[${index}].tag` })),
  );
  return [...Map.groupBy([...configured, ...tagged], ({ host }) => host).values()].flatMap((same) => same.slice(0, 1));
}
