// Decides whether a new Pod gets a sidecar, and builds the JSON patch (RFC 6902) that adds it. Fields that this release
// does not know stay as they are. Pure: a dry run needs no special case.

import {
  annotationPrefix,
  meshLabel,
  meshServiceLabel,
  setupName,
  sidecarLabel,
  sidecarName,
} from '../resources/pod.ts';
import { sidecarPorts } from '#proxy/common/contract/sidecar.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import {
  admitted,
  type AdmissionRequest,
  type PatchOperation,
  type Verdict,
} from '#operator/control/admission/review.ts';
import type { SidecarOptions } from './options.ts';
import { type Pod, podSchema, readInjectionOptions } from './injection-options.ts';
import { forwardProbes } from './probes.ts';
import { caVariable, setupContainer, sidecarContainer, sidecarVolumes } from './sidecar-container.ts';

export interface Injector {
  readonly options: SidecarOptions;
  readonly className: string;
  /** The operator's CAs, as PEM. */
  readonly ca: string;
  /** Warnings about cluster settings that let connections bypass their sidecars (bypass-watch.ts). */
  readonly bypasses?: readonly string[];
}

const classAnnotation = `${annotationPrefix}class`;

export function inject(request: AdmissionRequest, { options, className, ca, bypasses = [] }: Injector): Verdict {
  const { kind, operation, subResource, namespace, object } = request;
  if (kind.group !== '' || kind.kind !== 'Pod' || operation !== 'CREATE' || subResource !== '') return admitted;
  const pod = podSchema.safeParse(object).data;
  if (pod === undefined || namespace === 'kube-system') return admitted;
  const intercepts = pod.metadata.labels?.[meshServiceLabel] === undefined;
  if (intercepts && (!options.intercept || pod.metadata.labels?.[meshLabel] === 'disabled')) return admitted;
  if ((pod.metadata.annotations?.[classAnnotation] ?? className) !== className) return admitted;
  const obstacle = obstacleOf(
    pod,
    intercepts ? `opt out with the label \`${meshLabel}: disabled\`` : `remove the label ${meshServiceLabel}`,
  );
  if (obstacle !== null && intercepts) {
    const message = `the Pod cannot join the mesh of its namespace, because ${obstacle}`;
    return { errors: [{ field: 'spec', message, reason: 'FieldValueForbidden' }], warnings: [], code: 400 };
  }
  if (obstacle !== null) return { errors: [], warnings: [`the Pod gets no sidecar, because ${obstacle}`] };

  const injectionOptions = readInjectionOptions(pod);
  const { errors, warnings } = injectionOptions;
  if (errors.length > 0) return { errors, warnings, code: 400 };
  const { metadata, spec } = pod;
  const pullSecrets = options.imagePullSecrets.map((name) => ({ name }));
  const sidecar = sidecarContainer(injectionOptions, options, { namespace, ca });
  const probes = intercepts ? forwardProbes(pod, request.uid) : null;
  if (probes !== null) sidecar.env.push(probes.variable);
  const patch = [
    ...(probes?.patch ?? []),
    ...placed(pod, sidecar, (probes?.patch ?? []).length > 0 ? null : ca),
    ...(intercepts ? placedSetup(pod, setupContainer(injectionOptions, options)) : []),
    ...appended('/spec/volumes', spec.volumes, sidecarVolumes),
    ...appended('/spec/imagePullSecrets', spec.imagePullSecrets, pullSecrets),
    ...(injectionOptions.annotated['http-proxy'] === 'true' ? proxyVariables(pod) : []),
    ...marked('/metadata/labels', metadata.labels, [sidecarLabel, 'injected']),
    // The webhook of another release then leaves the Pod alone.
    ...marked('/metadata/annotations', metadata.annotations, [classAnnotation, className]),
  ];
  return { errors, warnings: [...warnings, ...(probes?.warnings ?? []), ...(intercepts ? bypasses : [])], patch };
}

function obstacleOf({ metadata, spec }: Pod, remove: string): string | null {
  if (spec.hostNetwork) {
    return `with hostNetwork every program on the node could call as this service; turn off hostNetwork, or ${remove}`;
  }
  if (spec.os?.name === 'windows') return `the sidecar only runs on Linux; ${remove}`;
  const isStatic = metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined;
  return isStatic ? `a static Pod has no ServiceAccount; ${remove}` : null;
}

/**
 * The sidecar comes first, so that other init containers can call services. An existing sidecar keeps the changes of
 * other webhooks. It is only replaced if it is outdated, as in a Pod that was restored from a backup, or if `ca` is
 * null, which the caller passes when the sidecar has new probes to forward.
 */
function placed({ spec }: Pod, container: { readonly args: readonly string[] }, ca: string | null): PatchOperation[] {
  const path = '/spec/initContainers';
  if (spec.initContainers == null) return [{ op: 'add', path, value: [container] }];
  const index = spec.initContainers.findIndex(({ name }) => name === sidecarName);
  const present = spec.initContainers[index];
  if (present === undefined) return [{ op: 'add', path: `${path}/0`, value: container }];
  const trusts = present.env?.some(({ name, value }) => name === caVariable && value === ca) === true;
  if (trusts && sameValue(present.args, container.args)) return [];
  return [{ op: 'replace', path: `${path}/${index}`, value: container }];
}

/**
 * Adds or updates the init container that redirects connections. Apply this after the patch of placed(). If a Pod without
 * a sidecar has its own container of that name, ours is still added, so that Kubernetes refuses the duplicate name.
 */
function placedSetup({ spec }: Pod, container: { readonly args: readonly string[] }): PatchOperation[] {
  const present = spec.initContainers ?? [];
  const index = present.some(({ name }) => name === sidecarName)
    ? present.findIndex(({ name }) => name === setupName)
    : -1;
  if (index === -1) return [{ op: 'add', path: '/spec/initContainers/0', value: container }];
  return sameValue(present[index]?.args, container.args)
    ? []
    : [{ op: 'replace', path: `/spec/initContainers/${index}`, value: container }];
}

/** These bypass the sidecar: loopback for probes that run curl, and the hosts from which cloud SDKs get credentials. */
const directHosts = 'localhost,127.0.0.1,::1,169.254.169.254,169.254.170.23,metadata.google.internal';

/** Programs differ in which spelling they read. A container that sets one of them keeps its own value. */
function proxyVariables({ spec }: Pod): PatchOperation[] {
  const spelt = (name: string, value: string) => [name, name.toUpperCase()].map((each) => ({ name: each, value }));
  return (spec.containers ?? []).flatMap(({ env, envFrom }, index) => {
    const sets = (variable: string): boolean => env?.some(({ name }) => name.toLowerCase() === variable) === true;
    if (sets('http_proxy')) return [];
    // `env` would override a list that comes from a ConfigMap.
    const mayHaveList = sets('no_proxy') || (envFrom ?? []).length > 0;
    return appended(`/spec/containers/${index}/env`, env, [
      ...spelt('http_proxy', `http://127.0.0.1:${sidecarPorts.outgoing}`),
      ...(mayHaveList ? [] : spelt('no_proxy', directHosts)),
    ]);
  });
}

interface Named {
  readonly name: string;
}

/** Adds the entries whose names the list lacks. */
function appended(
  path: string,
  list: readonly Named[] | null | undefined,
  entries: readonly Named[],
): PatchOperation[] {
  if (list == null) return entries.length === 0 ? [] : [{ op: 'add', path, value: entries }];
  const missing = entries.filter((entry) => !list.some(({ name }) => name === entry.name));
  return missing.map((value) => ({ op: 'add', path: `${path}/-`, value }));
}

function marked(
  path: string,
  marks: Pod['metadata']['labels'],
  [name, value]: readonly [string, string],
): PatchOperation[] {
  if (marks == null) return [{ op: 'add', path, value: { [name]: value } }];
  return marks[name] === value ? [] : [{ op: 'add', path: `${path}/${name.replaceAll('/', '~1')}`, value }];
}
