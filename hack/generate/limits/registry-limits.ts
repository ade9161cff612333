// The rows of the limits page for service registries.

import { maxRegistries } from '#operator/features/registries/compile/admitted.ts';
import { maxInstances, maxTags } from '#operator/features/registries/discovery/instances.ts';
import { maxResponseBytes } from '#operator/features/registries/discovery/transport.ts';
import { maxInstancesPerNamespace } from '#operator/features/registries/discovery/namespace-budget.ts';

type Format = (value: number) => string;

export function registryRows(count: Format, size: Format): (readonly [string, string, string, string])[] {
  return [
    [
      'ServiceRegistries of a namespace',
      count(maxRegistries),
      'none',
      '`TooManyRegistries`: the newer ones are not read',
    ],
    [
      'instances from all registries of a namespace; each KiB of tags counts as one more',
      count(maxInstancesPerNamespace),
      'none',
      '`TooMany`: a service that would grow keeps its instances (`easegress_registry_failures_total`)',
    ],
    [
      'instances of a service; tags of an instance',
      `${count(maxInstances)}; ${count(maxTags)}`,
      'none',
      'further ones are ignored (`easegress_registry_instances_ignored` counts the instances)',
    ],
    ['size of a response of a registry', size(maxResponseBytes), 'none', '`BadResponse`: the last instances stay'],
  ];
}
