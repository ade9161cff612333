// Reads the compile flags from the operator's Deployment, found by the chart's labels, so that commands match that
// operator without the user repeating its flags. If it is missing or unreadable, the defaults apply and a note says so.

import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { troubleOf } from '#operator/kubernetes/watch/trouble.ts';
import { z } from 'zod';
import { SetupError } from '../setup-error.ts';

/** The operator's own `--release` and `--pod-namespace`. The commands' `--release` selects an operator instead. */
export interface OperatorPlace {
  readonly release: string;
  readonly podNamespace: string;
}

export interface OperatorFlags {
  /** Why `deployment` is absent. */
  readonly absence?: string;
  /** Absent if there is no operator. */
  readonly place?: OperatorPlace;
  /** Absent if there is no operator. `release` is the name that Helm knows, and `args` are all of its flags. */
  readonly deployment?: {
    readonly namespace: string;
    readonly name: string;
    readonly release: string;
    readonly args: readonly string[];
    /** Kubernetes reports that none of its Pods is ready. */
    readonly isDown: boolean;
  };
  /** Why the Deployments could not be listed. */
  readonly unreadable?: string;
  /** The API server failed or did not respond, so a later try may succeed. */
  readonly isOutage?: boolean;
  readonly flags: readonly string[];
  /** Empty if there is nothing to report. */
  readonly note: string;
}

/** The flags that determine which objects are compiled, and how. */
export const takenFlags = [
  '--acme',
  '--ai-gateway',
  '--class-name',
  '--config-maps',
  '--consumers',
  '--copy-all-auth-headers',
  '--custom-filters-from',
  '--default-certificate',
  '--easegress-gateway-classes',
  '--external-names',
  '--fleet-ports',
  '--foreign-protections',
  '--function-gateway',
  '--function-namespaces',
  '--function-runtimes',
  '--function-service-accounts',
  '--gateway-api',
  '--gateway-services',
  '--http3',
  '--ingress-class',
  '--ingress-controller',
  '--ingress-ports',
  '--ingress-public-port',
  '--knative',
  '--knative-class',
  '--knative-public-host',
  '--mesh',
  '--mqtt',
  '--mqtt-one-proxy',
  '--mqtt-volume',
  '--namespace',
  '--nginx-class',
  '--nginx-classless',
  '--nginx-config',
  '--nginx-snippets',
  '--private-host',
  '--private-port',
  '--required-filters',
  '--tcp-services-configmap',
  '--tenancy',
  '--udp-services-configmap',
  '--waf',
];

/**
 * Flags to assume if the user may not read the operator's. With the defaults, objects of optional features would be
 * skipped or reported as missing.
 */
export function assumedFlags(namespaces: readonly string[]): string[] {
  const features = ['acme', 'ai-gateway', 'config-maps', 'consumers', 'gateway-api', 'http3', 'waf'].map(
    (name) => `--${name}=true`,
  );
  return [...features, `--function-namespaces=${namespaces.join()}`, '--function-runtimes=inline,container,knative'];
}

const deployments = z.object({
  items: z.array(
    z.object({
      metadata: z.object({
        name: z.string(),
        namespace: z.string(),
        labels: z.record(z.string(), z.string()).default({}),
      }),
      spec: z.object({
        template: z.object({
          spec: z.object({
            containers: z.array(z.object({ name: z.string(), args: z.array(z.string()).default([]) })),
          }),
        }),
      }),
      status: z.object({ observedGeneration: z.number().optional(), readyReplicas: z.number().default(0) }).optional(),
    }),
  ),
});

const labelSelector = 'app.kubernetes.io/name=easegress,app.kubernetes.io/component=operator';

/** `release`: `name` or `namespace/name`; `` selects the only release. */
export async function readOperatorFlags(client: ApiClient, release: string): Promise<OperatorFlags> {
  const slash = release.indexOf('/');
  const [namespace, name] = slash === -1 ? ['', release] : [release.slice(0, slash), release.slice(slash + 1)];
  const place = namespace === '' ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  const defaults = 'its default flags are used';
  let answer: unknown;
  try {
    answer = await client.request({ path: `/apis/apps/v1${place}/deployments`, query: { labelSelector } });
  } catch (error) {
    const { kind, message: unreadable } = troubleOf(error);
    const fault = "the operator's Deployment cannot be read";
    const absence = `${fault}: ${unreadable}`;
    const note = `${fault}, so ${defaults}: ${unreadable}`;
    return { flags: [], unreadable, isOutage: kind === 'unreachable' || kind === 'failed', note, absence };
  }
  const read = deployments.safeParse(answer);
  const found = (read.success ? read.data.items : []).filter(
    ({ metadata }) => name === '' || metadata.labels['app.kubernetes.io/instance'] === name,
  );
  const [one, another] = found;
  if (another !== undefined) {
    const names = found.map(({ metadata }) => titleOf(metadata)).join(', ');
    throw new SetupError(`there are several operators (${names}); select one with --release`);
  }
  if (one === undefined) {
    if (name !== '') throw new SetupError(`the cluster has no operator of the release ${release}; correct --release`);
    const absence = 'the cluster has no operator';
    return { flags: [], absence, note: `${absence}, so ${defaults}` };
  }
  const { args } = one.spec.template.spec.containers.find((container) => container.name === 'operator') ?? { args: [] };
  const flags = args
    .filter((arg) => takenFlags.includes(arg.split('=')[0] ?? ''))
    .map((arg) => arg.replaceAll('$$(', '$('));
  const prefix = args.find((arg) => arg.startsWith('--release='))?.slice('--release='.length) ?? 'easegress';
  const { metadata, status } = one;
  const isDown = status?.observedGeneration !== undefined && status.readyReplicas === 0;
  const instance = metadata.labels['app.kubernetes.io/instance'] ?? prefix;
  const deployment = { namespace: metadata.namespace, name: metadata.name, release: instance, args, isDown };
  return { flags, note: '', place: { release: prefix, podNamespace: metadata.namespace }, deployment };
}

function titleOf({ namespace, name, labels }: z.infer<typeof deployments>['items'][number]['metadata']): string {
  return `${namespace}/${labels['app.kubernetes.io/instance'] ?? name}`;
}
