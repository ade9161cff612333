// The Kubernetes objects that run a function with an image. Pure. Fields are copied one by one from a checked template, so
// nothing else of a FunctionSpec can reach a Pod.

import type {
  V1Container,
  V1PodSpec,
  V1DeploymentSpec,
  V1ServiceSpec,
  V2HorizontalPodAutoscalerSpec,
} from '@kubernetes/client-node';
import type { Json } from '#operator/kubernetes/json.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { functionLabel } from '../resources/revision.ts';
import type { FunctionSpec } from '../resources/spec.ts';
import type { FunctionTemplate } from '../resources/template.ts';
import { revisionLabel, type WorkloadKind } from './read-workload.ts';

export interface Manifest {
  readonly kind: WorkloadKind;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Without `replicas`. */
  readonly spec: Mapping;
  readonly replicas?: number;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface Running {
  readonly name: string;
  readonly spec: FunctionSpec;
  readonly revision: string;
  readonly template: FunctionTemplate;
}

/** The maximum for a revision without `scale.max`, so that a flood of requests cannot fill the cluster. */
export const defaultMaxReplicas = 1000;
export const ingressClassAnnotation = 'networking.knative.dev/ingress.class';
/** A terminating Pod keeps serving for this long, until all proxies have seen its removal. */
const drainSeconds = 3;

export function deploymentOf(running: Running, replicas: number): Manifest {
  const { name, spec, revision, template } = running;
  const { port, probes } = template;
  const labels = labelsOf(running);
  const provided = { PORT: String(port), K_SERVICE: name, K_REVISION: revision };
  const env = Object.entries(provided)
    .filter(([variable]) => !template.env.some((each) => each.name === variable))
    .map(([variable, value]) => ({ name: variable, value }));
  const container: Json<V1Container> = {
    ...containerOf(template),
    env: [...env, ...template.env],
    ports: [{ name: 'http', containerPort: port }],
    // The period of this probe is part of every cold start.
    readinessProbe: {
      periodSeconds: 1,
      timeoutSeconds: 3,
      ...(probeOf(probes.readiness, port) ?? { tcpSocket: { port } }),
    },
    livenessProbe: probeOf(probes.liveness, port),
    lifecycle: { preStop: { sleep: { seconds: drainSeconds } } },
  };
  const pod: Json<V1PodSpec> = {
    ...podOf(template, container),
    automountServiceAccountToken: template.serviceAccountName !== '',
    terminationGracePeriodSeconds: drainSeconds + secondsOf(spec.timeout),
  };
  return {
    kind: 'Deployment',
    name: revision,
    labels,
    replicas,
    spec: {
      revisionHistoryLimit: 1,
      progressDeadlineSeconds: 300,
      selector: { matchLabels: { [revisionLabel]: revision } },
      template: { metadata: { labels }, spec: pod },
    } satisfies Json<V1DeploymentSpec>,
  };
}

/** Headless, because proxies only need its endpoints. */
export function serviceOf(running: Running): Manifest {
  const { revision, template } = running;
  const appProtocol = template.protocol === 'h2c' ? 'kubernetes.io/h2c' : undefined;
  const ports = [{ name: 'http', port: 80, targetPort: template.port, appProtocol }];
  const spec: Json<V1ServiceSpec> = { clusterIP: 'None', selector: { [revisionLabel]: revision }, ports };
  return { kind: 'Service', name: revision, labels: labelsOf(running), spec };
}

export function cpuAutoscalerOf(running: Running): Manifest {
  const { min, max, target, utilization, window } = running.spec.scale;
  const averageUtilization = Math.max(1, Math.round((target * utilization) / 100));
  const spec: Json<V2HorizontalPodAutoscalerSpec> = {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: running.revision },
    minReplicas: min,
    maxReplicas: max || defaultMaxReplicas,
    metrics: [{ type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization } } }],
    behavior: { scaleDown: { stabilizationWindowSeconds: Math.min(3600, secondsOf(window)) } },
  };
  return { kind: 'HorizontalPodAutoscaler', name: running.revision, labels: labelsOf(running), spec };
}

export function knativeServiceOf(running: Running): Manifest {
  const { name, spec, template } = running;
  const { port, protocol, probes, serviceAccountName } = template;
  const container = {
    ...containerOf(template),
    env: template.env,
    ports: [{ name: protocol, containerPort: port }],
    readinessProbe: probeOf(probes.readiness, undefined),
    livenessProbe: probeOf(probes.liveness, undefined),
  };
  const pod = {
    ...podOf(template, containerOf(template)),
    // Use the container whose probes name no port.
    containers: [container],
    // Knative only accepts false.
    automountServiceAccountToken: serviceAccountName === '' ? false : undefined,
    containerConcurrency: spec.concurrency,
    timeoutSeconds: secondsOf(spec.timeout),
  };
  // Otherwise Knative would publish a second address, to which the function's route and its pipeline do not apply.
  const isLocal = /^svc(\.|$)/.test(spec.knative.hostSuffix);
  const labels = { ...labelsOf(running), ...(isLocal ? { 'networking.knative.dev/visibility': 'cluster-local' } : {}) };
  const metadata = { annotations: scaleAnnotationsOf(spec) };
  const configured: FunctionSpec['traffic'] =
    spec.traffic.length === 0 ? [{ latest: true, percent: 100 }] : spec.traffic;
  const traffic = configured.map(({ revision, latest, percent, tag }) => ({
    revisionName: revision,
    latestRevision: latest,
    percent,
    tag,
  }));
  const { ingressClass } = spec.knative;
  const annotations = ingressClass === '' ? {} : { [ingressClassAnnotation]: ingressClass };
  return { kind: 'KnativeService', name, labels, annotations, spec: { template: { metadata, spec: pod }, traffic } };
}

/** `knative.annotations` can override all of these, except the annotations that stop a function. */
function scaleAnnotationsOf({ scale, state, knative }: FunctionSpec): Record<string, string> {
  const { metric, target, utilization, min, max, initial } = scale;
  const isCpu = metric === 'cpu' && state === 'running';
  const within = (text: string, least: number): string => `${Math.max(least, Math.min(3600, secondsOf(text)))}s`;
  const prefixed = (values: Readonly<Record<string, string | number>>): Record<string, string> =>
    Object.fromEntries(Object.entries(values).map(([key, value]) => [`autoscaling.knative.dev/${key}`, String(value)]));
  const usual = prefixed({
    class: `${isCpu ? 'hpa' : 'kpa'}.autoscaling.knative.dev`,
    metric: metric === 'cpu' && !isCpu ? 'concurrency' : metric,
    target: isCpu ? Math.max(1, Math.round((target * utilization) / 100)) : target,
    'min-scale': min,
    'initial-scale': initial,
    ...(max === 0 ? {} : { 'max-scale': max }),
    ...(isCpu
      ? {}
      : {
          'target-utilization-percentage': utilization,
          window: within(scale.window, 6),
          'scale-to-zero-pod-retention-period': within(scale.idleTimeout, 0),
        }),
  });
  return { ...usual, ...knative.annotations, ...(state === 'stopped' ? prefixed({ 'min-scale': 0 }) : {}) };
}

function labelsOf({ name, revision }: Running): Record<string, string> {
  return { [functionLabel]: name, [revisionLabel]: revision, 'app.kubernetes.io/managed-by': 'easegress' };
}

function containerOf(template: FunctionTemplate): Json<V1Container> {
  const { image, imagePullPolicy, command, args, envFrom, volumeMounts } = template;
  // The API server validates the parts that the template passes through.
  const resources = template.resources as Json<V1Container['resources']>;
  const safe = { allowPrivilegeEscalation: false, seccompProfile: { type: 'RuntimeDefault' } };
  const securityContext = { ...safe, ...template.securityContext };
  return { name: 'function', image, imagePullPolicy, command, args, envFrom, resources, volumeMounts, securityContext };
}

function podOf(template: FunctionTemplate, container: Json<V1Container>): Json<V1PodSpec> {
  const { imagePullSecrets, serviceAccountName } = template;
  const volumes = template.volumes as Json<V1PodSpec['volumes']>;
  const account = serviceAccountName === '' ? {} : { serviceAccountName };
  return { containers: [container], imagePullSecrets, volumes, enableServiceLinks: false, ...account };
}

function probeOf<Port>(probe: FunctionTemplate['probes']['readiness'], port: Port) {
  if (probe === undefined) return undefined;
  const { path, ...times } = probe;
  return { httpGet: { path, port }, ...times };
}

function secondsOf(duration: string): number {
  return Math.ceil(durationMs(duration) / 1000);
}
