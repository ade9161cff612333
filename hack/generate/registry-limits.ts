// The rows of service registries on the page of limits.

import { mostInstances, mostTags } from '#operator/registries/instances.ts';
import { mostResponseBytes } from '#operator/registries/link.ts';

type Format = (value: number) => string;

export function registryRows(count: Format, size: Format): (readonly [string, string, string, string])[] {
  return [
    [
      'instances of a service; tags of an instance',
      `${count(mostInstances)}; ${count(mostTags)}`,
      'none',
      'further ones are ignored (`easegress_registry_instances_ignored` counts the instances)',
    ],
    ['size of a response of a registry', size(mostResponseBytes), 'none', '`BadResponse`: the last instances stay'],
  ];
}
