import type { Metrics, Sample } from '#proxy/common/process/metrics/metrics.ts';
import type { TrackedRegistry } from './tracked-registry.ts';
import type { Registries } from './registries.ts';

export function registerRegistryMetrics(metrics: Metrics, { tracked }: Registries): void {
  const gauge = (name: string, help: string, read: (each: TrackedRegistry) => number): void =>
    metrics.gauge({ name, help }, () => Array.from(tracked, ([registry, each]): Sample => [{ registry }, read(each)]));
  gauge('easegress_registry_live', '1 if the instances of a registry are current, else 0.', ({ state }) =>
    Number(state?.state === 'live'),
  );
  gauge(
    'easegress_registry_stale_seconds',
    'Time for which a registry that pools use has not been live.',
    ({ staleMs }) => staleMs / 1000,
  );
  gauge('easegress_registry_services', 'Services of a registry that pools name.', ({ uses }) => uses.size);
  gauge(
    'easegress_registry_services_empty',
    'Services that pools name and for which the registry lists no instance.',
    ({ watcher }) => watcher?.counts().empty.length ?? 0,
  );
  gauge(
    'easegress_registry_instances',
    'Instances that a registry lists for those services.',
    ({ watcher }) => watcher?.counts().instances ?? 0,
  );
  gauge(
    'easegress_registry_instances_ignored',
    'Instances with an invalid, unresolved or refused address, or above the limit.',
    ({ watcher, book }) => (watcher?.counts().dropped ?? 0) + book.dropped,
  );
  gauge(
    'easegress_registry_instances_expired',
    'Instances that Eureka lists although their lease has expired.',
    ({ watcher }) => watcher?.counts().expired ?? 0,
  );
  metrics.counter({ name: 'easegress_registry_failures_total', help: 'Failed reads of a registry, by reason.' }, () =>
    [...tracked].flatMap(([registry, { failures }]) =>
      Array.from(failures, ([reason, count]): Sample => [{ registry, reason }, count]),
    ),
  );
}
