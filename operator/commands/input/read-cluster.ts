// Reads a cluster's objects once for a command: those that the Kubernetes source would report, with their Secrets and
// ConfigMaps. Nothing is watched or written. A forbidden kind fails the command, since a result from half a cluster
// would be wrong. A forbidden Secret or ConfigMap is only reported.

import { SettingsError } from '#proxy/common/process/flags.ts';
import { ApiError, createApiClient, type ApiClient, isNotFound } from '#operator/kubernetes/client/client.ts';
import { objectPath } from '#operator/kubernetes/client/collection.ts';
import { listObjects } from '#operator/kubernetes/watch/list-objects.ts';
import { openCluster } from '#operator/kubernetes/client/open-cluster.ts';
import { readKept, type KeptObject, type Observed } from '#operator/kubernetes/watch/read-object.ts';
import { troubleOf } from '#operator/kubernetes/watch/trouble.ts';
import { readApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { classFilterKinds, isNeeded, isReadForClass, namespacesOf } from '#operator/resources/enabled-kinds.ts';
import type { ResourceKind, ReadOptions } from '#operator/resources/kind.ts';
import { isTerminating, namespaceKind } from '#operator/resources/builtin/namespace.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { referencesOf } from '#operator/resources/references.ts';
import { ingressClassKind } from '#operator/dialects/ingress/resources/class.ts';
import { kinds } from '#operator/startup/extensions.ts';
import type { Terminal } from '../terminal.ts';
import { backendPolicyKind, policyTargetsOf } from '#operator/resources/backend-policy.ts';
import { globalFilterKind } from '#operator/resources/pipeline/global-filter.ts';
import { targetsOf } from '#operator/resources/pipeline/read-pipeline.ts';
import type { Requirement } from '#operator/resources/required-filters.ts';

export interface ClusterReading {
  readonly objects: readonly RawObject[];
  /** Status by object key, for the kinds whose status we write. */
  readonly observed: ReadonlyMap<string, Observed>;
  /** Caveats about the result, one per line. */
  readonly notes: readonly string[];
}

const fetchesAtOnce = 16;

export async function openClient(
  { kubeconfig, context }: { readonly kubeconfig: string; readonly context: string },
  { env, now }: Terminal,
): Promise<ApiClient> {
  return createApiClient(await openCluster(kubeconfig, env, now, context));
}

interface ReadScope {
  /** The namespaces that the user typed, which must exist. */
  readonly named: readonly string[];
  /** Further objects whose references are read. */
  readonly applied: readonly RawObject[];
  /** The operator watches all namespaces, and so also sees their labels. */
  readonly isClusterWide: boolean;
  /** The gateway need not be installed yet, so a missing CRD gets no note. */
  readonly isBeforeInstall: boolean;
}

export async function readCluster(
  client: ApiClient,
  options: ReadOptions & { readonly operatorNamespace?: string },
  { named, applied, isClusterWide, isBeforeInstall }: ReadScope,
): Promise<ClusterReading> {
  const { namespaces = [], operatorNamespace: own = '' } = options;
  const forClass = kinds.all.filter((kind) => named.length === 0 && isReadForClass(kind, options, own));
  const read = await Promise.all(
    kinds.all.flatMap((kind) => {
      if (kind.fetch === 'referenced' || (kind === namespaceKind && !isNeeded('Namespace', options))) return [];
      // A conversion that misses a policy would leave routes without their protection.
      const isRequired = options.convertsPolicies === true && kind.group === 'gateway.envoyproxy.io';
      const watched = readKind(
        client,
        isRequired ? { ...kind, isRequired } : kind,
        namespacesOf(kind.alwaysListed === true ? { ...kind, enabled: () => true } : kind, options),
      );
      if (!forClass.includes(kind)) return watched;
      return [watched, readKind(client, { ...kind, optional: `namespace ${own} has none` }, [own])];
    }),
  );
  const leaving = namespaces.length === 0 ? await terminatingNamespaces(client) : new Set();
  const isServed = ({ kind, namespace }: RawObject): boolean =>
    !leaving.has(namespace) || (namespace === own && classFilterKinds.has(kind));
  const kept = read.flatMap(({ kept: some }) => some.filter(({ raw }) => isServed(raw)));
  const empty = named.filter((name) => !kept.some(({ raw }) => raw.namespace === name));
  const needsLabels = isClusterWide && isNeeded('Namespace', options);
  const found = await Promise.all((needsLabels ? named : empty).map((name) => readNamespace(client, name)));
  const raws = [...kept.map(({ raw }) => raw), ...(needsLabels ? found.filter((raw) => raw !== null) : [])];
  const keys = [...[...raws, ...applied].flatMap((raw) => referencesOf(raw, options)), ...(options.alwaysRead ?? [])];
  const referenced = await readReferenced(client, keys, forClass.length > 0 ? [...namespaces, own] : namespaces);
  const notes = read.flatMap(({ note, lacksCrd }) => (lacksCrd && isBeforeInstall ? [] : (note ?? [])));
  return {
    objects: [...raws, ...referenced.objects],
    observed: new Map(kept.flatMap(({ raw, observed }) => (observed === null ? [] : [[keyOf(raw), observed]]))),
    notes: [...new Set(notes), ...referenced.notes],
  };
}

/**
 * Returns a note for each GlobalFilter and BackendPolicy in the operator's `namespace` that covers an IngressClass. A command
 * that does not read this namespace prints the notes, because its result lacks these objects.
 */
export async function unreadClassFilters(client: ApiClient, namespace: string): Promise<string[]> {
  const notes = [globalFilterKind, backendPolicyKind].map(async (kind) => {
    try {
      const all = (await listObjects(client, kind, namespace)).map((one) => readKept(kind, one).raw);
      const read = kind === globalFilterKind ? targetsOf : policyTargetsOf;
      return all
        .filter(({ spec }) => read(spec).some((target) => target.kind === 'IngressClass'))
        .map(
          ({ name }) =>
            `${kind.kind} ${namespace}/${name} covers Ingresses, but is left out; add ${namespace} to --namespace`,
        );
    } catch (error) {
      if (error instanceof ApiError && (error.status === 403 || error.status === 404)) return [];
      throw error;
    }
  });
  return (await Promise.all(notes)).flat();
}

/**
 * Returns the requirements whose GlobalFilter the command has `read`, or which the operator's `namespace` is known to lack. The
 * other requirements would make a command report routes as closed only because it does not see their GlobalFilter.
 */
export async function checkableRequirements(
  client: ApiClient,
  required: readonly Requirement[],
  { namespace, read }: { readonly namespace: string; readonly read: readonly RawObject[] },
): Promise<Requirement[]> {
  const stored = await listObjects(client, globalFilterKind, namespace).catch((error: unknown) =>
    troubleOf(error).kind === 'absent' ? [] : null,
  );
  const keys = new Set(read.map(keyOf));
  return required.filter(
    ({ name }) =>
      keys.has(`GlobalFilter/${namespace}/${name}`) || stored?.every(({ metadata }) => metadata.name !== name),
  );
}

/** False if the user may not read IngressClasses. */
export function lacksIngressClass(client: ApiClient, name: string): Promise<boolean> {
  return client.request({ path: objectPath(ingressClassKind, '', name) }).then(() => false, isNotFound);
}

/** Empty if the user may not list namespaces. */
async function terminatingNamespaces(client: ApiClient): Promise<ReadonlySet<string>> {
  try {
    const all = await listObjects(client, namespaceKind, '');
    return new Set(all.filter(({ metadata }) => isTerminating(metadata)).map(({ metadata }) => metadata.name));
  } catch (error) {
    if (error instanceof ApiError && error.status === 403) return new Set();
    throw error;
  }
}

/** Null if the user may not read it. Throws if it does not exist, because an empty result would look like success. */
async function readNamespace(client: ApiClient, namespace: string): Promise<RawObject | null> {
  try {
    const answer = await client.request({ path: objectPath(namespaceKind, '', namespace) });
    return readKept(namespaceKind, readApiObject(answer)).raw;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) {
      throw new SettingsError(`there is no namespace ${namespace}; correct --namespace`, { cause: error });
    }
    if (error instanceof ApiError && error.status === 403) return null;
    throw error;
  }
}

async function readKind(
  client: ApiClient,
  kind: ResourceKind & { readonly isRequired?: true },
  namespaces: readonly string[],
): Promise<{ kept: KeptObject[]; note?: string; lacksCrd?: true }> {
  try {
    const objects = await Promise.all(namespaces.map((namespace) => listObjects(client, kind, namespace)));
    return { kept: objects.flat().map((object) => readKept(kind, object)) };
  } catch (error) {
    const trouble = troubleOf(error);
    const what = `${kind.plural}${kind.group === '' ? '' : `.${kind.group}`}`;
    if (trouble.kind === 'absent') {
      return {
        kept: [],
        ...(kind.optional !== undefined ? {} : { note: `the cluster lacks ${what}; install the CRD`, lacksCrd: true }),
      };
    }
    if (kind.foreign && !kind.isRequired)
      return { kept: [], note: 'policies of other controllers cannot be read, so this output ignores them' };
    if (trouble.kind === 'forbidden' && kind.optional !== undefined && !kind.isRequired) {
      return {
        kept: [],
        note: `${what} cannot be read, so this output assumes that ${kind.optional}: ${trouble.message}`,
      };
    }
    const remedy = trouble.kind === 'forbidden' ? '; get permission to list them, or set --namespace' : '';
    throw new Error(`${what} cannot be read: ${trouble.message}${remedy}`, { cause: error });
  }
}

/** `keys`: `kind/namespace/name`. */
async function readReferenced(
  client: ApiClient,
  keys: readonly string[],
  namespaces: readonly string[],
): Promise<{ objects: RawObject[]; notes: string[] }> {
  const queue = [...new Set(keys)].toSorted();
  const objects: RawObject[] = [];
  const notes: string[] = [];
  const work = async (): Promise<void> => {
    for (let key = queue.shift(); key !== undefined; key = queue.shift()) {
      const [named = '', namespace = '', name = ''] = key.split('/');
      const kind = kinds.get(named);
      if (kind === undefined || (namespaces.length > 0 && !namespaces.includes(namespace))) continue;
      try {
        const answer = await client.request({ path: objectPath(kind, namespace, name) });
        objects.push(readKept(kind, readApiObject(answer)).raw);
      } catch (error) {
        if (error instanceof ApiError && error.status === 404) continue;
        notes.push(
          `${named} ${namespace}/${name} cannot be read and is treated as missing: ${troubleOf(error).message}`,
        );
      }
    }
  };
  await Promise.all(Array.from({ length: fetchesAtOnce }, work));
  return { objects, notes };
}
