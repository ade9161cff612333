// Pods that have a sidecar. They are reduced to these few fields as they arrive, so their environment is never kept.

import type { V1Pod } from '@kubernetes/client-node';
import { z } from 'zod';
import type { ResourceKind } from '#operator/resources/kind.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { annotationPrefix, setupName, sidecarLabel, sidecarName } from './pod.ts';

const sidecarPodSchema = z.object({
  className: z.string().optional(),
  account: z.string().default('default'),
  /** Empty before the Pod has started and after it has ended. */
  addresses: z.array(z.string()).default([]),
  ports: z.array(z.object({ name: z.string(), port: z.int().min(1).max(65_535) })).default([]),
  /** Incoming ports that are not intercepted. */
  skippedPorts: z.array(z.int()).default([]),
  /**
   * Set if the sidecar does not intercept. `port` is the one port of the application that it serves. `isUsed` is true if
   * annotations or variables suggest that the application sends its calls to the sidecar.
   */
  explicit: z.object({ port: z.int(), isUsed: z.boolean() }).optional(),
});
export type SidecarPodSpec = z.infer<typeof sidecarPodSchema>;

export const sidecarPodKind = {
  kind: 'SidecarPod',
  apiKind: 'Pod',
  group: '',
  version: 'v1',
  plural: 'pods',
  singular: 'pod',
  shortNames: [],
  body: 'spec',
  project,
  optional: 'sidecars that intercept do not become ready',
  label: sidecarLabel,
  annotations: 'unused',
  feature: 'mesh',
  needs: ['Namespace'],
  live: true,
  description: 'The addresses, ports and ServiceAccount of a Pod that has a sidecar.',
  schema: sidecarPodSchema,
  columns: [],
} as const satisfies ResourceKind;

function project(object: Mapping): SidecarPodSpec {
  // The API server has validated it.
  const { metadata, spec, status } = object as V1Pod;
  const containers = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
  const flag = (container: string, name: string): string => {
    const words = containers.find((each) => each.name === container)?.args?.flatMap((arg) => arg.split('=')) ?? [];
    return words.includes(name) ? (words[words.indexOf(name) + 1] ?? '') : '';
  };
  const own = containers.filter(({ name }) => name !== sidecarName);
  const hasNoAddress = status?.phase === 'Succeeded' || status?.phase === 'Failed' || spec?.hostNetwork === true;
  const isUsed =
    metadata?.annotations?.[`${annotationPrefix}http-proxy`] !== undefined ||
    own.some(
      ({ env = [], envFrom }) => envFrom !== undefined || env.some(({ value = '' }) => /\b1300[29]\b/.test(value)),
    );
  const explicit = { port: Number.parseInt(flag(sidecarName, '--port'), 10) || 0, isUsed };
  return {
    className: metadata?.annotations?.[`${annotationPrefix}class`] ?? '',
    account: spec?.serviceAccountName ?? 'default',
    addresses: hasNoAddress ? [] : (status?.podIPs ?? []).map(({ ip }) => ip),
    ports: own
      .flatMap(({ ports = [] }) => ports)
      .flatMap(({ name = '', containerPort: port, protocol = 'TCP' }) => (protocol === 'TCP' ? { name, port } : [])),
    skippedPorts: (flag(setupName, '--skip-incoming-ports').match(/\d{1,5}/g) ?? []).map(Number),
    ...(flag(sidecarName, '--intercept') === 'on' ? {} : { explicit }),
  };
}
