// Reads objects from the API server, with one list-watch per kind, cluster-wide or per configured namespace. Secrets
// and ConfigMaps are read only if referenced. `synced` is emitted once every kind has been listed and every referenced
// object requested; an earlier compile would see half a cluster. Later changes are emitted as whole snapshots (snapshots/).
//
// A forbidden or missing kind blocks the initial sync unless first-lists.ts can do without it. One log line names it and
// the remedy. Afterwards, a read failure never causes an object to be reported as deleted: a referenced object or a
// kind of policy that cannot be read is reported as unread.

import { contain } from '#proxy/common/process/contain.ts';
import type { ApiDeps } from '#operator/kubernetes/client/deps.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { collectionPath, objectPath, otherCollectionPaths } from '#operator/kubernetes/client/collection.ts';
import {
  ListWatch,
  type Change,
  type ListWatchCounts,
  type ListWatchOptions,
} from '#operator/kubernetes/watch/list-watch.ts';
import { readAfterBug, readKept, type KeptObject, type Observed } from '#operator/kubernetes/watch/read-object.ts';
import { troubleOf, type Trouble } from '#operator/kubernetes/watch/trouble.ts';
import { readApiObject, type ApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { classFilterKinds, isNeeded, isReadForClass, namespacesOf } from '#operator/resources/enabled-kinds.ts';
import type { ResourceKind, ReadOptions } from '#operator/resources/kind.ts';
import { isTerminating, namespaceKind } from '#operator/resources/builtin/namespace.ts';
import { keyOf, type ObjectKey, type RawObject, parseKey } from '#operator/resources/object.ts';
import { FirstLists } from './first-lists.ts';
import type { ObjectEvent, ObjectSource } from './object-event.ts';
import { buildRego } from './rego/opa-build.ts';
import { Snapshots } from './snapshots/snapshots.ts';
import { UnreadPolicyLists } from './unread-policies.ts';
import { lineOf, type RequiredFailure, requiredFailures } from './watch-trouble.ts';

export interface KubernetesOptions extends ApiDeps {
  /** Decides which kinds, namespaces and referenced objects are read. */
  readonly reading: ReadOptions;
  /** `namespace/name` of Secrets that are read whether or not an object names them. */
  readonly secrets?: readonly string[];
  /** The namespace that the operator runs in. */
  readonly ownNamespace?: string;
}

export interface KubernetesSource extends ObjectSource {
  /** Why the initial sync is blocked, in one line; null if no cause is known. */
  readonly blocked: string | null;
  /** Watched namespaces that are not served, because they have been gone or forbidden since the start. */
  readonly leftOut: ReadonlySet<string>;
  /** The required watches that are failing, the longest first. */
  failures(): readonly RequiredFailure[];
  /** The kind of each unread input: of referenced objects, and of policies that are not listed. */
  unread(): readonly string[];
  /** Uid, version and status of an object that we write status to. */
  observed(key: string): Observed | undefined;
  /** Calls `listener` with the key of each object that has a new version. Returns an unsubscribe function. */
  onObserved(listener: (key: string) => void): () => void;
  /** Each kind's watch position and last reported change; null while changes wait for their inputs. */
  versions(): ObjectVersions | null;
  /** By kind, over all namespaces. */
  counts(): ReadonlyMap<string, ListWatchCounts>;
  readonly secrets: number;
}

/** resourceVersions by kind, or by `kind/namespace` where namespaces are watched one by one. */
export interface ObjectVersions {
  readonly seen: Readonly<Record<string, string>>;
  readonly emitted: Readonly<Record<string, string>>;
}

export function kubernetesSource(options: KubernetesOptions): KubernetesSource {
  return new ClusterSource(options);
}

interface Watched {
  readonly kind: ResourceKind;
  /** `` = all. */
  readonly namespace: string;
  /** The namespace is the operator's own, and is only read for the GlobalFilters of the class. */
  readonly isForClass: boolean;
  readonly listWatch: Pick<
    ListWatch<unknown>,
    'run' | 'retry' | 'trouble' | 'failure' | 'size' | 'versionOf' | 'version' | 'emittedVersion' | 'counts'
  > &
    Disposable;
}

interface KeptNamespace {
  readonly terminating: boolean;
  /** Null if its labels are not needed. */
  readonly raw: RawObject | null;
}

class ClusterSource implements KubernetesSource {
  private readonly options: KubernetesOptions;
  private readonly keepsNamespaces: boolean;
  private readonly watched: Watched[] = [];
  private readonly lists: FirstLists<Watched>;
  private readonly observations = new Map<string, Observed>();
  private readonly observers = new Set<(key: string) => void>();
  private readonly snapshots: Snapshots;
  private readonly running: Promise<void>[] = [];
  private readonly ended = new AbortController();
  private readonly first = Promise.withResolvers<void>();
  private outbox: ObjectEvent[] = [];
  private listener: ((events: readonly ObjectEvent[]) => void) | null = null;
  private isListed = false;
  private isOwnNamespaceTerminating = false;
  private readonly unreadPolicies: UnreadPolicyLists<Watched>;

  constructor(options: KubernetesOptions) {
    this.options = options;
    this.keepsNamespaces = isNeeded('Namespace', options.reading);
    const { clock, random, ownNamespace, log } = options;
    this.lists = new FirstLists({
      namespaces: options.reading.namespaces ?? [],
      ownNamespace,
      onLeftOut: (namespace) =>
        log.warn(
          { namespace },
          'a watched namespace is gone or forbidden, and is not served; restore it and its Role with `helm upgrade`, or remove it from `watchNamespaces`',
        ),
    });
    this.unreadPolicies = new UnreadPolicyLists({
      clock,
      awaited: () => this.lists.awaited,
      changed: (event, skipped) => {
        this.outbox.push(event);
        for (const one of skipped) this.lists.listed(one);
        this.check();
      },
    });
    this.snapshots = new Snapshots({
      reading: options.reading,
      fetch: (key, signal) => this.fetch(key, signal),
      listedVersion: (key) => this.listedVersion(parseKey(key)),
      failed: (key, error) => this.unreadable(key, error),
      build: buildRego,
      emit: (events) => {
        this.listener?.(events);
        if (events.some(({ type }) => type === 'synced')) this.first.resolve();
      },
      clock,
      random,
      reach: options.client.reach,
    });
    // Avoids an unhandled rejection if the source is disposed before it starts.
    this.first.promise.catch(() => undefined);
  }

  start(listener: (events: readonly ObjectEvent[]) => void): Promise<void> {
    if (this.ended.signal.aborted) return this.first.promise;
    this.listener = listener;
    const { reading, ownNamespace = '' } = this.options;
    for (const kind of reading.kinds.all) {
      for (const namespace of namespacesOf(kind, reading)) this.watch(kind, namespace);
      if (isReadForClass(kind, reading, ownNamespace)) this.watch(kind, ownNamespace, true);
    }
    this.snapshots.alwaysRead([...of('Secret', this.options.secrets ?? []), ...(reading.alwaysRead ?? [])]);
    for (const { listWatch } of this.watched) this.running.push(listWatch.run());
    return this.first.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.listener = null;
    this.ended.abort();
    this.unreadPolicies[Symbol.dispose]();
    for (const { listWatch } of this.watched) listWatch[Symbol.dispose]();
    this.first.reject(new Error('the source has ended'));
    await Promise.all([this.snapshots[Symbol.asyncDispose](), ...this.running]);
  }

  get leftOut(): ReadonlySet<string> {
    return this.lists.leftOut;
  }

  get blocked(): string | null {
    if (this.isListed) return null;
    const { awaited } = this.lists;
    const one = awaited.find(({ listWatch }) => listWatch.trouble !== null);
    if (one === undefined) return awaited.length > 0 ? 'objects are being listed' : null;
    return lineOf(one, one.listWatch.trouble);
  }

  failures(): readonly RequiredFailure[] {
    return requiredFailures(this.watched, (namespace) => this.lists.mayLeaveOut(namespace));
  }

  unread(): readonly string[] {
    return [...this.snapshots.referenced.unread.map((key) => parseKey(key).kind), ...this.unreadPolicies.kinds];
  }

  observed(key: string): Observed | undefined {
    return this.observations.get(key);
  }

  onObserved(listener: (key: string) => void): () => void {
    this.observers.add(listener);
    return () => this.observers.delete(listener);
  }

  versions(): ObjectVersions | null {
    const listing = this.watched.some(
      ({ listWatch }) =>
        listWatch.version === '' && listWatch.emittedVersion !== '' && listWatch.trouble?.kind !== 'forbidden',
    );
    if (this.snapshots.isWaiting || listing) return null;
    const of = (pick: (one: Watched) => string): Record<string, string> =>
      Object.fromEntries(
        this.watched.map((one): [string, string] => [placeOf(one), pick(one)]).filter(([, version]) => version !== ''),
      );
    return { seen: of(({ listWatch }) => listWatch.version), emitted: of(({ listWatch }) => listWatch.emittedVersion) };
  }

  counts(): ReadonlyMap<string, ListWatchCounts> {
    const sums = new Map<string, ListWatchCounts>();
    for (const { kind, listWatch } of this.watched) {
      const sum = sums.get(kind.kind);
      sums.set(kind.kind, sum === undefined ? listWatch.counts : added(sum, listWatch.counts));
    }
    return sums;
  }

  get secrets(): number {
    return this.snapshots.referenced.keys.filter((key) => key.startsWith('Secret/')).length;
  }

  private watch(kind: ResourceKind, namespace: string, isForClass = false): void {
    const { client, clock, random } = this.options;
    const path = collectionPath(kind, namespace);
    const metadataOnly = kind.fetch !== undefined;
    const restored = (): void =>
      this.options.log.warn(
        { kind: kind.kind },
        'the API server has an older state than before; reading all objects again',
      );
    const shared = {
      client,
      path,
      otherPaths: otherCollectionPaths(kind, namespace),
      metadataOnly,
      isRare: kind.foreign === true,
      ...(kind.label === undefined ? {} : { labels: kind.label }),
      clock,
      random,
      restored,
      listed: () => this.listed(one),
      troubled: (trouble: Trouble | null) => this.troubled(one, trouble),
      refused: (trouble: Trouble) => this.refused(one, trouble),
    };
    const one: Watched = { kind, namespace, isForClass, listWatch: this.listWatchOf(kind, shared) };
    this.watched.push(one);
    this.lists.add(one);
  }

  private listWatchOf(
    kind: ResourceKind,
    shared: Omit<ListWatchOptions<never>, 'keep' | 'onChange'>,
  ): Watched['listWatch'] {
    if (kind.kind === namespaceKind.kind) {
      const keep = (object: ApiObject): KeptNamespace => ({
        terminating: isTerminating(object.metadata),
        raw: this.keepsNamespaces ? readKept(kind, object).raw : null,
      });
      return new ListWatch({ ...shared, keep, onChange: (changes) => this.namespacesChanged(changes) });
    }
    if (kind.fetch === 'referenced') {
      return new ListWatch({
        ...shared,
        keep: () => null,
        onChange: (changes) => this.referableChanged(kind, changes),
      });
    }
    const keep = (object: ApiObject): KeptObject =>
      contain(
        { work: 'object', object: `${kind.kind}/${object.metadata.namespace ?? ''}/${object.metadata.name}` },
        () => readKept(kind, object),
        () => readAfterBug(kind, object),
      );
    return new ListWatch({ ...shared, keep, onChange: (changes) => this.objectsChanged(kind, changes) });
  }

  /** A deleted namespace stays terminating, so that lagging watches cannot briefly bring its objects back. */
  private namespacesChanged(changes: readonly Change<KeptNamespace>[]): void {
    for (const change of changes) {
      const key = keyOfPath('Namespace', change.key);
      if (change.type === 'delete') {
        if (this.keepsNamespaces) this.outbox.push({ type: 'delete', key });
        continue;
      }
      const { terminating, raw } = change.value;
      const isOwn = key.name === this.options.ownNamespace;
      if (isOwn) this.isOwnNamespaceTerminating = terminating;
      this.outbox.push({
        type: 'namespace',
        name: key.name,
        terminating,
        ...(isOwn && { keptKinds: classFilterKinds }),
      });
      if (raw !== null) this.outbox.push({ type: 'upsert', object: raw });
    }
    this.flush();
  }

  private objectsChanged({ kind }: ResourceKind, changes: readonly Change<KeptObject>[]): void {
    for (const change of changes) {
      if (change.type === 'delete') this.removed(keyOfPath(kind, change.key));
      else this.put(change.value);
    }
    this.flush();
  }

  private put({ raw, observed }: KeptObject): void {
    const key = keyOf(raw);
    if (observed !== null) {
      this.observations.set(key, observed);
      for (const listener of this.observers) contain({ work: 'object', object: key }, () => listener(key));
    }
    this.outbox.push({ type: 'upsert', object: raw });
  }

  private removed(key: ObjectKey): void {
    this.observations.delete(keyOf(key));
    if (!this.outlivesDeletion(key)) this.outbox.push({ type: 'delete', key });
  }

  /**
   * Kubernetes empties a deleted namespace while the proxies in it still serve, and those need the filters of the class.
   * Endpoints are not kept, because other Pods may get their addresses.
   */
  private outlivesDeletion({ kind, namespace }: ObjectKey): boolean {
    if (!this.isOwnNamespaceTerminating || namespace !== this.options.ownNamespace) return false;
    return classFilterKinds.has(kind) && kind !== 'EndpointSlice';
  }

  private referableChanged({ kind }: ResourceKind, changes: readonly Change<null>[]): void {
    for (const change of changes) {
      if (change.type === 'delete' && this.outlivesDeletion(keyOfPath(kind, change.key))) continue;
      this.snapshots.referenced.changed(`${kind}/${change.key}`, change.type === 'delete' ? '' : change.version);
    }
    this.flush();
  }

  private async fetch(key: string, signal: AbortSignal): Promise<RawObject> {
    const { client } = this.options;
    const { kind: named, namespace, name } = parseKey(key);
    const kind = this.watchOf(named, namespace)?.kind;
    // In namespaced mode an object may refer to a namespace that we may not read.
    if (kind === undefined) throw new ApiError(404, {});
    const answer = await client.request({ path: objectPath(kind, namespace, name), signal, silenceMs: fetchMs });
    const object = readApiObject(answer);
    return { ...readKept(kind, object).raw, version: object.metadata.resourceVersion };
  }

  /** An object of a kind or namespace that the operator may not list counts as absent. */
  private listedVersion({ kind, namespace, name }: ObjectKey): string {
    return this.watchOf(kind, namespace)?.listWatch.versionOf(`${namespace}/${name}`) ?? '';
  }

  private watchOf(kind: string, namespace: string): Watched | undefined {
    return this.watched.find((each) => each.kind.kind === kind && ['', namespace].includes(each.namespace));
  }

  private unreadable(key: string, error: unknown): void {
    const { kind, message } = troubleOf(error);
    // An API server outage is logged once, not for each object.
    const { state } = this.options.client.reach;
    if (state === 'away' || (kind === 'unreachable' && state === 'doubted')) return;
    const { kind: named, namespace, name } = parseKey(key);
    const object = `${named} ${namespace}/${name}`;
    this.options.log.warn({ object, reason: message }, `cannot read a ${named} that objects refer to`);
  }

  private listed(one: Watched): void {
    this.lists.listed(one);
    this.unreadPolicies.answered(one);
    this.check();
  }

  private refused(one: Watched, trouble: Trouble): void {
    this.lists.refused(one, trouble);
    this.unreadPolicies.answered(one);
    this.check();
  }

  private check(): void {
    this.flush();
    if (this.isListed) return;
    const { awaited } = this.lists;
    if (awaited.length > 0 && awaited.every(({ kind }) => kind.foreign)) this.unreadPolicies.startGrace();
    if (awaited.length > 0) return;
    this.isListed = true;
    this.snapshots.take([{ type: 'synced' }]);
  }

  private flush(): void {
    const events = this.lists.pass(this.outbox);
    this.outbox = [];
    this.snapshots.take(events);
  }

  private troubled(one: Watched, trouble: Trouble | null): void {
    const { log } = this.options;
    const fields = { kind: one.kind.kind, ...(one.namespace === '' ? {} : { namespace: one.namespace }) };
    if (trouble === null) return log.info(fields, 'a kind is synchronised with the API server again');
    const { optional } = one.kind;
    if (optional !== undefined && trouble.kind === 'absent') {
      return (one.kind.foreign ? log.debug : log.info)(
        fields,
        `the cluster does not have this optional kind, so ${optional}; it is watched once installed`,
      );
    }
    const refused = trouble.kind !== 'failed' && trouble.kind !== 'unreachable';
    const isDispensable = optional !== undefined || one.isForClass || this.lists.mayLeaveOut(one.namespace);
    const needed = this.lists.unlisted.has(one) && refused && !isDispensable;
    (needed ? log.error : log.warn)({ ...fields, reason: trouble.message }, lineOf(one, trouble));
  }
}

const fetchMs = 5_000;

function placeOf({ kind, namespace }: Watched): string {
  return namespace === '' ? kind.kind : `${kind.kind}/${namespace}`;
}

function added(a: ListWatchCounts, b: ListWatchCounts): ListWatchCounts {
  const names = Object.keys(a) as (keyof ListWatchCounts)[];
  return Object.fromEntries(names.map((name) => [name, a[name] + b[name]])) as unknown as ListWatchCounts;
}

function of(kind: string, paths: readonly string[]): readonly string[] {
  return paths.map((path) => `${kind}/${path}`);
}

function keyOfPath(kind: string, path: string): ObjectKey {
  const slash = path.indexOf('/');
  return { kind, namespace: path.slice(0, slash), name: path.slice(slash + 1) };
}
