// Namespace. Only its metadata is read, to learn whether it is being deleted. Its labels are only kept if the Gateway API
// is read, whose listeners select namespaces by them.

import { z } from 'zod';
import type { ResourceKind } from '../kind.ts';

/** Whether Kubernetes is deleting the objects in the namespace and accepts no new ones. */
export function isTerminating(metadata: Readonly<Record<string, unknown>>): boolean {
  return metadata['deletionTimestamp'] !== undefined;
}

export const namespaceKind = {
  kind: 'Namespace',
  group: '',
  version: 'v1',
  plural: 'namespaces',
  singular: 'namespace',
  shortNames: [],
  scope: 'Cluster',
  body: 'spec',
  optional: 'objects in a namespace that is being deleted are served until they are deleted themselves',
  fetch: 'metadata',
  annotations: 'unused',
  description:
    'Shows which namespaces are being deleted; their objects are no longer served. Listeners of Gateways select namespaces by their labels.',
  schema: z.object({}),
  columns: [],
} as const satisfies ResourceKind;
