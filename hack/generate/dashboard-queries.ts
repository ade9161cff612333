// Builds the PromQL of the dashboards' panels.

import type { Variable } from './grafana.ts';

/** Every proxy and operator has this metric. */
const everyProcess = 'easegress_metrics_failed_total';

export const targets: readonly Variable[] = [
  { name: 'namespace', of: everyProcess },
  { name: 'job', of: `${everyProcess}{namespace=~"$namespace"}` },
  { name: 'instance', of: `${everyProcess}{namespace=~"$namespace",job=~"$job"}` },
];

/** The namespace of users' objects. The variable `namespace` is that of the gateway's Pods. */
export const routeNamespace: Variable = { name: 'route_namespace' };

/** Matches the names of pipelines and pools in the chosen namespaces. A name that was generated for a route starts with its kind. */
const ofPipeline = '([A-Z][A-Za-z]*/)?($route_namespace)/.*';

/** For each family of metrics, the label matcher that selects the namespaces in the variable `route_namespace`. */
const namespaceMatchers = [
  [/^easegress_backend_/, 'route_namespace=~"$route_namespace"'],
  [/^easegress_route_/, 'route=~"[^/]+/($route_namespace)/.*"'],
  [/^easegress_upstream_/, `upstream=~"${ofPipeline}"`],
  [/^easegress_filter_/, `pipeline=~"${ofPipeline}"`],
  [/^easegress_function_(requests|request_duration)_/, 'function=~"($route_namespace)/.*"'],
  [/^easegress_certificate_/, 'certificate=~"($route_namespace)/.*"'],
] as const;

/** A metric, narrowed by the variables that apply to it. */
export function series(metric: string, ...more: readonly string[]): string {
  const own = /^easegress_(route|upstream)_/.exec(metric)?.slice(1) ?? [];
  // Sidecars are scraped in the namespaces of their applications, so the choice of targets does not apply to them.
  const chosen = /^easegress_(?:proxy_)?mesh_/.test(metric) ? [] : targets;
  const matchers = [...chosen.map(({ name }) => name), ...own].map((name) => `${name}=~"$${name}"`);
  const inNamespace = namespaceMatchers.filter(([names]) => names.test(metric)).map(([, matcher]) => matcher);
  return `${metric}{${[...matchers, ...inNamespace, ...more].join(',')}}`;
}

export function rate(metric: string, by = '', ...more: readonly string[]): string {
  return `sum${grouped(by)}(rate(${series(metric, ...more)}[$__rate_interval]))`;
}

export function gauge(aggregation: 'sum' | 'min' | 'max', metric: string, by = ''): string {
  return `${aggregation}${grouped(by)}(${series(metric)})`;
}

function grouped(by: string): string {
  return by === '' ? '' : ` by (${by}) `;
}

export function quantile(share: number, family: string, by?: string): string {
  const buckets = rate(`${family}_request_duration_seconds_bucket`, by === undefined ? 'le' : `${by}, le`);
  return `histogram_quantile(${share}, ${buckets})`;
}

/** A status class has no series before its first response, so the ratio falls back to zero. */
export function failingShare(family: string, by = '', failing = 'code_class="5xx"'): string {
  const all = rate(`${family}_requests_total`, by);
  return `(${rate(`${family}_requests_total`, by, failing)} or 0 * ${all}) / (${all} > 0)`;
}

export function top(query: string): string {
  return `topk(10, ${query} > 0)`;
}

/** Other programs have metrics named `process_` too. */
export function ofGateway(query: string): string {
  return `${query} and on (instance) ${series(everyProcess)}`;
}
