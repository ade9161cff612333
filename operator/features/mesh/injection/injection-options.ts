// Reads the settings of a Pod's sidecar from its label, its annotations and its ports.

import { z } from 'zod';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import { annotationPrefix, meshLabel, meshServiceLabel, setupName, sidecarName } from '../resources/pod.ts';
import { probePort, sidecarPorts, sidecarUser } from '#proxy/common/contract/sidecar.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { areNetworks } from '#proxy/common/primitives/net/ip.ts';
import { parseQuantity } from '#operator/resources/builtin/quantity.ts';
import type { Cause } from '#operator/control/admission/review.ts';

const texts = z.record(z.string(), z.string());
const named = z.object({ name: z.string().default('') });
const mapping = z.record(z.string(), z.unknown()).nullish();
const securityContext = z.object({ runAsUser: z.number().nullish() }).nullish();
const resources = z.object({ requests: mapping, limits: mapping }).nullish();
const containerSchema = named.extend({
  resources,
  securityContext,
  startupProbe: mapping,
  readinessProbe: mapping,
  livenessProbe: mapping,
  lifecycle: mapping,
  args: z.array(z.string()).nullish(),
  env: z.array(named.extend({ value: z.string().optional() })).nullish(),
  envFrom: z.array(z.unknown()).nullish(),
  ports: z.array(named.extend({ containerPort: z.int().default(0), protocol: z.string().default('TCP') })).nullish(),
});

/** The API server validates a Pod only after all webhooks, so nothing is required here. */
export const podSchema = z.object({
  metadata: z.object({ labels: texts.nullish(), annotations: texts.nullish() }),
  spec: z.object({
    hostNetwork: z.boolean().default(false),
    securityContext,
    serviceAccountName: z.string().nullish(),
    os: named.nullish(),
    resources,
    containers: z.array(containerSchema).nullish(),
    initContainers: z.array(containerSchema).nullish(),
    volumes: z.array(named).nullish(),
    imagePullSecrets: z.array(named).nullish(),
  }),
});
export type Pod = z.infer<typeof podSchema>;

export interface InjectionOptions {
  readonly intercepts: boolean;
  /** The service of the mesh. A sidecar that intercepts only uses it as its name in traces. */
  readonly service: string;
  /** 0 if the application accepts no calls. */
  readonly port: number;
  /** Valid annotations, without their prefix. */
  readonly annotated: Readonly<Partial<Record<keyof typeof annotations, string>>>;
  /** The resources for which the Pod has a budget that all of its containers share. */
  readonly shared: readonly string[];
  /** Whether the Pod would have the QoS class Guaranteed without the sidecar. */
  readonly isGuaranteed: boolean;
  readonly errors: readonly Cause[];
  readonly warnings: readonly string[];
}

const cpu = [/^(\d+(\.\d+)?|\.\d+|\d+m)$/, 'a number of cores such as `0.5` or `500m`'] as const;
// Without a unit the value would mean bytes, and with `m` thousandths of a byte.
const memory = [/^\d+(\.\d+)?[MG]i?$/, 'an amount of memory such as `256Mi`'] as const;

const portList = [
  {
    test: (text: string) =>
      text.split(',').length <= 100 &&
      text.split(',').every((port) => /^ *[1-9]\d* *$/.test(port) && Number(port) < 65_536),
  },
  'up to 100 ports such as `25,9090`',
] as const;
const networkList = [
  { test: (text: string) => text.split(',').length <= 100 && areNetworks(text.split(',').map((item) => item.trim())) },
  'up to 100 networks such as `10.20.0.0/16,fd00:20::/64`',
] as const;
const dnsLabel = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

const annotations = {
  'skip-incoming-ports': portList,
  'skip-outgoing-ports': portList,
  'skip-outgoing-networks': networkList,
  'client-address': [/^(caller|pod)$/, '`caller` or `pod`'],
  port: [/^[-a-z0-9]+$/, 'the number or name of a port, or `none`'],
  'application-host': [
    /^(pod-ip|::1|127(\.(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)){3})$/,
    '`pod-ip`, or a loopback address such as `127.0.0.1` or `::1`',
  ],
  class: [/^.+$/, 'the className of a release'],
  'http-proxy': [/^(true|false)$/, '`"true"` or `"false"`'],
  'log-level': [/^(error|warn|info|debug)$/, '`error`, `warn`, `info` or `debug`'],
  'cpu-request': cpu,
  'cpu-limit': cpu,
  'memory-request': memory,
  'memory-limit': memory,
} as const;

/** These annotations are passed to the init container as flags of the same names. */
export const setupAnnotations = [
  'skip-incoming-ports',
  'skip-outgoing-ports',
  'skip-outgoing-networks',
  'client-address',
] as const;

export function readInjectionOptions(pod: Pod): InjectionOptions {
  const labels = pod.metadata.labels ?? {};
  const intercepts = labels[meshServiceLabel] === undefined;
  const names = [labels['app.kubernetes.io/name'], labels['app'], pod.spec.serviceAccountName];
  const service = labels[meshServiceLabel] ?? names.find((name) => dnsLabel.test(name ?? '')) ?? 'default';
  const { annotated, errors, warnings } = readAnnotations(pod, intercepts);
  if (!dnsLabel.test(service)) {
    const message = `is ${quoted(service)}; expected the name of a service of a ServiceMesh, such as \`orders\``;
    errors.unshift(cause(`metadata.labels["${meshServiceLabel}"]`, message));
  }
  const port = errors.length > 0 || intercepts ? 0 : applicationPort(pod, annotated['port']);
  if (typeof port !== 'number') errors.push(port);
  errors.push(
    ...takenPorts(pod, intercepts ? interceptingPorts : ownPorts),
    ...(intercepts ? interceptionFaults(pod) : []),
  );
  const shared = Object.keys({ ...pod.spec.resources?.requests, ...pod.spec.resources?.limits });
  const isGuaranteed = shared.length === 0 && applicationContainers(pod).every(({ resources: own }) => isFixed(own));
  return {
    intercepts,
    service,
    port: typeof port === 'number' ? port : 0,
    annotated,
    shared,
    isGuaranteed,
    errors,
    warnings,
  };
}

/**
 * An annotation with an invalid value is an error. An unknown annotation, or one without effect on this kind of
 * sidecar, gets a warning.
 */
function readAnnotations(pod: Pod, intercepts: boolean) {
  const errors: Cause[] = [];
  const warnings: string[] = [];
  const annotated: Partial<Record<string, string>> = {};
  const unused: readonly string[] = intercepts ? ['port', 'application-host', 'http-proxy'] : setupAnnotations;
  for (const [name, value] of Object.entries(pod.metadata.annotations ?? {})) {
    if (!name.startsWith(annotationPrefix)) continue;
    const short = name.slice(annotationPrefix.length);
    const [, rule] = Object.entries(annotations).find(([known]) => known === short) ?? [];
    if (rule === undefined) warnings.push(unknownAnnotation(short));
    else if (unused.includes(short))
      warnings.push(
        `the annotation ${name} has no effect ${intercepts ? 'without' : 'with'} the label ${meshServiceLabel}; remove it`,
      );
    else if (rule[0].test(value)) annotated[short] = value;
    else errors.push(cause(annotationField(short), `is ${quoted(value)}; expected ${rule[1]}`));
  }
  return { annotated, errors, warnings };
}

/** Whether CPU and memory have limits, and requests that equal them. Kubernetes sets a missing request to the limit. */
export function isFixed(amounts: z.infer<typeof resources>): boolean {
  return ['cpu', 'memory'].every((name) => {
    const limit = parseQuantity(amounts?.limits?.[name]) ?? 0;
    return limit > 0 && (parseQuantity(amounts?.requests?.[name]) ?? limit) === limit;
  });
}

function applicationContainers({ spec }: Pod) {
  return [...(spec.containers ?? []), ...(spec.initContainers ?? [])].filter(
    ({ name }) => name !== sidecarName && name !== setupName,
  );
}

function unknownAnnotation(short: string): string {
  const near = nearest(short, Object.keys(annotations));
  const hint = near === null ? 'remove it' : `did you mean ${annotationPrefix}${near}?`;
  return `the annotation ${annotationPrefix}${short} has no effect; ${short === 'service' ? 'make it a label' : hint}`;
}

/** Nacos clients look for gRPC 1,000 ports above the registry. */
const ownPorts: readonly number[] = [...Object.values(sidecarPorts), sidecarPorts.registry + 1000];
const interceptingPorts = [sidecarPorts.admin, sidecarPorts.incoming, sidecarPorts.outgoing, probePort];

function keptFree(taken: readonly number[]): string {
  return `the sidecar listens on ${taken.join(', ')}; move the application to another port`;
}

function interceptionFaults(pod: Pod): Cause[] {
  const { metadata, spec } = pod;
  const label = metadata.labels?.[meshLabel] ?? 'enabled';
  if (label !== 'enabled')
    return [cause(`metadata.labels["${meshLabel}"]`, `is ${quoted(label)}; expected \`enabled\` or \`disabled\``)];
  const message = `is ${sidecarUser}, the user of the sidecar, whose connections bypass the mesh; choose another user`;
  return [spec, ...applicationContainers(pod)].some((each) => each.securityContext?.runAsUser === sidecarUser)
    ? [cause('securityContext.runAsUser', message)]
    : [];
}

function applicationPort({ spec }: Pod, annotated: string | undefined): number | Cause {
  const field = annotationField('port');
  const declared = (spec.containers ?? []).flatMap(({ ports }) => ports ?? []).filter((at) => at.protocol === 'TCP');
  const called = (wanted: string) => declared.find(({ name }) => name === wanted)?.containerPort;
  if (annotated === undefined) {
    const message = `the Pod declares no TCP port; add a containerPort, or set this annotation to the port of the application, or to \`none\` if it only makes calls`;
    return called('http') ?? declared[0]?.containerPort ?? cause(field, message);
  }
  if (annotated === 'none') return 0;
  if (!/^\d+$/.test(annotated)) {
    return called(annotated) ?? cause(field, `is ${quoted(annotated)}, but no TCP port has this name; use its number`);
  }
  const port = Number(annotated);
  if (port > 65_535) return cause(field, `is ${quoted(annotated)}; expected a port up to 65535`);
  return ownPorts.includes(port) ? cause(field, `is ${port}, but ${keptFree(ownPorts)}`) : port;
}

function takenPorts({ spec }: Pod, taken: readonly number[]): Cause[] {
  return (['containers', 'initContainers'] as const).flatMap((list) =>
    (spec[list] ?? []).flatMap(({ name, ports }, index) => {
      if (list === 'initContainers' && name === sidecarName) return [];
      const field = `spec.${list}[${index}]`;
      if (name === sidecarName)
        return [cause(`${field}.name`, `is ${name}, which is the name of the sidecar; rename it`)];
      return (ports ?? [])
        .filter(({ containerPort, protocol }) => protocol === 'TCP' && taken.includes(containerPort))
        .map(({ containerPort }) => cause(`${field}.ports`, `has ${containerPort}, but ${keptFree(taken)}`));
    }),
  );
}

function annotationField(short: string): string {
  return `metadata.annotations["${annotationPrefix}${short}"]`;
}

function cause(field: string, message: string): Cause {
  return { field, message, reason: 'FieldValueInvalid' };
}
