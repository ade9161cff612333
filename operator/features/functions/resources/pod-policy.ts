// What a function may request for its Pods. The operator creates them with its own permissions, so the author of a
// FunctionSpec must not be able to reach the node or another identity through it. This is an allowlist: a field that
// Kubernetes adds later is refused until it has been reviewed.

import { listOf, type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';

export interface PodFields {
  readonly serviceAccountName?: string | undefined;
  readonly volumes?: readonly Mapping[] | undefined;
  readonly securityContext?: Mapping | undefined;
  readonly knative?: { readonly annotations?: Mapping | undefined } | undefined;
}

export interface PodFault {
  readonly path: string;
  readonly message: string;
}

const volumeTypes = ['configMap', 'secret', 'emptyDir', 'downwardAPI', 'projected', 'persistentVolumeClaim'];
/** Excludes `serviceAccountToken`, which would provide a token for any audience. */
const projections = ['configMap', 'secret', 'downwardAPI'];

const anything = (): null => null;

/** By field: what is wrong with a value, or null. */
const securityFields: ReadonlyMap<string, (value: unknown) => string | null> = new Map([
  ['runAsUser', anything],
  ['runAsGroup', anything],
  ['runAsNonRoot', anything],
  ['readOnlyRootFilesystem', anything],
  ['allowPrivilegeEscalation', anything],
  ['privileged', (value: unknown) => (value === false ? null : 'a function cannot be privileged; remove the field')],
  ['capabilities', capabilitiesFault],
  ['seccompProfile', seccompFault],
]);

/** `accounts`: the ServiceAccounts that functions may use. */
export function podFaults(fields: PodFields, accounts: readonly string[]): PodFault[] {
  const { serviceAccountName = '', volumes = [], securityContext = {}, knative } = fields;
  return [
    ...accountFaults(serviceAccountName, accounts),
    ...volumes.flatMap((volume, index) => volumeFaults(volume, `spec.volumes[${index}]`)),
    ...securityFaults(securityContext),
    ...annotationFaults(knative?.annotations ?? {}),
  ];
}

function accountFaults(name: string, accounts: readonly string[]): PodFault[] {
  if (name === '' || accounts.includes(name)) return [];
  const message = `functions may not use ServiceAccount ${name}; an administrator can add it to the chart value functions.serviceAccounts`;
  return [{ path: 'spec.serviceAccountName', message }];
}

function volumeFaults(volume: Mapping, path: string): PodFault[] {
  const refused = (fields: Mapping, at: string, allowed: readonly string[]): PodFault[] =>
    Object.keys(fields)
      .filter((type) => !allowed.includes(type))
      .map((type) => ({
        path: `${at}.${type}`,
        message: `a function cannot mount ${type}; use ${allowed.join(', ')}`,
      }));
  const { name: _name, ...types } = volume;
  const sources = listOf(mappingOf(volume['projected'])['sources']);
  return [
    ...refused(types, path, volumeTypes),
    ...sources.flatMap((source, i) => refused(mappingOf(source), `${path}.projected.sources[${i}]`, projections)),
  ];
}

function securityFaults(context: Mapping): PodFault[] {
  return Object.entries(context).flatMap(([field, value]) => {
    const check = securityFields.get(field);
    const allowed = [...securityFields.keys()].filter((name) => name !== 'privileged').join(', ');
    const message = check === undefined ? `a function cannot set ${field}; it can set ${allowed}` : check(value);
    return message === null ? [] : [{ path: `spec.securityContext.${field}`, message }];
  });
}

function capabilitiesFault(value: unknown): string | null {
  const added = listOf(mappingOf(value)['add']).filter((name) => name !== 'NET_BIND_SERVICE');
  return added.length === 0 ? null : `a function cannot add ${JSON.stringify(added)}; it can add NET_BIND_SERVICE`;
}

function seccompFault(value: unknown): string | null {
  const { type } = mappingOf(value);
  return type === 'RuntimeDefault' ? null : `the type is ${JSON.stringify(type)}; a function must use RuntimeDefault`;
}

/** Annotations end up on Pods, where those for sidecar injectors and AppArmor could lift the restrictions above. */
function annotationFaults(annotations: Mapping): PodFault[] {
  return Object.keys(annotations)
    .filter((key) => !/^([-a-z0-9]+\.)+knative\.dev\//.test(key))
    .map((key) => ({
      path: 'spec.knative.annotations',
      message: `${key} is not an annotation of Knative; use keys such as autoscaling.knative.dev/window`,
    }));
}
