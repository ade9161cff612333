// The rows of the limits page for service registries.

import { mostRegistries } from '#operator/compile/registries/admitted.ts';
import { mostInstances, mostTags } from '#operator/registries/instances.ts';
import { mostResponseBytes } from '#operator/registries/link.ts';
import { mostInstancesOfNamespace } from '#operator/registries/namespace-budget.ts';

type Format = (value: number) => string;

export function registryRows(count: Format, size: Format): (readonly [string, string, string, string])[] {
  return [
    [
      'ServiceRegistries of a namespace',
      count(mostRegistries),
      'none',
      '`TooManyRegistries`: the newer ones are not read',
    ],
    [
      'instances from all registries of a namespace; each KiB of tags counts as one more',
      count(mostInstancesOfNamespace),
      'none',
      '`TooMany`: a service that would grow keeps its instances (`easegress_registry_failures_total`)',
    ],
    [
      'instances of a service; tags of an instance',
      `${count(mostInstances)}; ${count(mostTags)}`,
      'none',
      'further ones are ignored (`easegress_registry_instances_ignored` counts the instances)',
    ],
    ['size of a response of a registry', size(mostResponseBytes), 'none', '`BadResponse`: the last instances stay'],
  ];
}
