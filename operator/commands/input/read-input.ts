// A command's input: objects from files, a cluster, or both. With both, the files override the cluster as if they had
// been applied, and only their objects are validated.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { readCrdVersion } from '#operator/dialects/gateway-api/crd-version.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { ClusterError } from '#operator/kubernetes/client/cluster.ts';
import type { Observed } from '#operator/kubernetes/watch/read-object.ts';
import { troubleOf } from '#operator/kubernetes/watch/trouble.ts';
import { fileKind } from '#operator/resources/named-file.ts';
import { type RawObject, keyOf } from '#operator/resources/object.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import { compilePolicies } from '#operator/control/sources/rego/compiled-policies.ts';
import { createStore, type ObjectChange, type Store } from '#operator/control/store.ts';
import { readShards } from '#operator/control/tenancy/config-maps.ts';
import type { CommandArguments } from './arguments.ts';
import { assumedFlags, readOperatorFlags } from './operator-flags.ts';
import type { PlacedFinding } from './placed-finding.ts';
import { lines } from '../print.ts';
import {
  checkableRequirements,
  lacksIngressClass,
  type ClusterReading,
  openClient,
  readCluster,
  unreadClassFilters,
} from './read-cluster.ts';
import { readRepository } from './read-files.ts';
import type { Terminal } from '../terminal.ts';
import type { Skipped } from './repository/skipped.ts';

export interface Input {
  /** Ordered by key. */
  readonly objects: readonly RawObject[];
  /** The objects of the cluster, before the files were applied. */
  readonly stored?: readonly RawObject[];
  readonly keys: readonly string[];
  /** Keys of the objects that the command reports on. */
  readonly checked: ReadonlySet<string>;
  /** Findings about files and documents rather than objects. */
  readonly places: readonly PlacedFinding[];
  readonly skipped?: readonly Skipped[];
  /** The placeholders among `objects`. They stand for objects that a skipped file, such as a chart, may define. */
  readonly assumed?: readonly RawObject[];
  /** Status of a cluster's objects, by key. */
  readonly observed: ReadonlyMap<string, Observed>;
  readonly compiler: CompilerOptions;
  readonly className: string;
}

export async function readInput(asked: CommandArguments, terminal: Terminal): Promise<Input> {
  const { files, cluster } = asked;
  const store = createStore();
  const { events, skipped } = await readRepository(asked, terminal);
  const known = cluster ? await readClusterOrExplain(asked, terminal, events) : null;
  const { compiler, settings } = known ?? asked.adopt([]);
  store.apply((known?.objects ?? []).map((object) => ({ type: 'upsert', object })));
  store.takeChanges();
  const before = store.list();
  const inputKeys = events.flatMap((event) => (event.type === 'upsert' && !isFile(event) ? [keyOf(event.object)] : []));
  const applied = (event: ObjectEvent): ObjectEvent => asApplied(event, store, terminal.now());
  // With a cluster, the objects are treated as if applied there, where file paths cannot be resolved.
  store.apply(cluster ? events.filter((event) => !isFile(event)).map(applied) : events);
  const checked = files.length === 0 ? before.map(keyOf) : inputKeys.filter((key) => store.get(key) !== undefined);
  store.apply(await compilePolicies(store.list(), cluster));
  const objects = store.list();
  return {
    objects,
    stored: before,
    keys: objects.map(keyOf),
    checked: new Set(checked),
    skipped,
    places: placeFindings(store),
    observed: known?.observed ?? new Map<string, Observed>(),
    compiler,
    className: settings.className,
  };
}

/** An object's age comes from the cluster, and decides which object gets a host that has no holder. */
function asApplied(event: ObjectEvent, store: Pick<Store, 'get'>, now: number): ObjectEvent {
  if (event.type !== 'upsert') return event;
  const known = store.get(keyOf(event.object));
  const createdAt = known?.createdAt ?? new Date(now).toISOString().replace(/\.\d+/, '');
  return { ...event, object: { ...event.object, createdAt } };
}

function isFile(event: ObjectEvent): boolean {
  return event.type === 'upsert' && event.object.kind === fileKind;
}

type Known = ClusterReading & ReturnType<CommandArguments['adopt']>;

async function readClusterOrExplain(
  asked: CommandArguments,
  terminal: Terminal,
  events: readonly ObjectEvent[],
): Promise<Known> {
  using client = await openClientOrExplain(asked, terminal);
  const { flags, note, place, unreadable } = await readOperatorFlags(client, asked.settings.release);
  const printNote = (text: string): void => terminal.err(lines([`note: ${text}`]));
  const { isBeforeInstall = false } = asked;
  if (note !== '' && (unreadable !== undefined || !isBeforeInstall)) printNote(note);
  const { namespace: named } = asked.settings;
  const isTenant = unreadable !== undefined && named.length > 0;
  if (isTenant)
    printNote('assuming that ACME, the AI gateway, ConfigMaps, functions, HTTP/3 and the Gateway API are enabled');
  const adopted = await withCrdVersion(asked.adopt(isTenant ? assumedFlags(named) : flags, place), client);
  const applied = events.flatMap((event) => (event.type === 'upsert' ? [event.object] : []));
  const watched = namespacesIn(flags);
  const isClusterWide = !isTenant && watched.length === 0;
  const reading = await readCluster(client, adopted.compiler, { named, applied, isClusterWide, isBeforeInstall });
  const unread = named.filter((name) => watched.length > 0 && !watched.includes(name));
  if (unread.length > 0)
    printNote(`the operator only reads ${watched.join(', ')}, so it serves nothing in ${unread.join(', ')}`);
  reading.notes.forEach(printNote);
  if (place !== undefined && named.length > 0 && !named.includes(place.podNamespace))
    (await unreadClassFilters(client, place.podNamespace)).forEach(printNote);
  if (place === undefined) return { ...reading, ...adopted };
  let { compiler } = adopted;
  if (compiler.ingress !== undefined && compiler.ingress.requiredFilters.length > 0) {
    const seen = { namespace: place.podNamespace, read: [...reading.objects, ...applied] };
    const requiredFilters = await checkableRequirements(client, compiler.ingress.requiredFilters, seen);
    compiler = { ...compiler, ingress: { ...compiler.ingress, requiredFilters } };
  }
  const { ingress } = compiler;
  if (isClusterWide && ingress?.classByName === true && (await lacksIngressClass(client, ingress.className)))
    compiler = { ...compiler, ingress: { ...ingress, isClassMissing: true } };
  if (compiler.tenancy !== 'strict') return { ...reading, ...adopted, compiler };
  const hostRecord = await readShards(client, place).catch((error: unknown) => {
    printNote(`the record of host holders cannot be read, so the oldest claim counts: ${troubleOf(error).message}`);
    return [];
  });
  return { ...reading, ...adopted, compiler: { ...compiler, hostRecord } };
}

/** Some fields of the Gateway API have a meaning that depends on the version of the cluster's CRDs. */
async function withCrdVersion<T extends { readonly compiler: CompilerOptions }>(
  input: T,
  client: ApiClient,
): Promise<T> {
  const { compiler } = input;
  if (compiler.gateways?.enabled !== true) return input;
  const gateways = { ...compiler.gateways, crdVersion: await readCrdVersion(client) };
  return { ...input, compiler: { ...compiler, gateways } };
}

/** Empty = all. */
function namespacesIn(flags: readonly string[]): string[] {
  const flag = flags.findLast((text) => text.startsWith('--namespace='));
  return (flag?.slice('--namespace='.length) ?? '').split(',').filter((name) => name !== '');
}

export async function openClientOrExplain(
  { settings, clusterNamed }: CommandArguments,
  terminal: Terminal,
): Promise<ApiClient> {
  try {
    return await openClient(settings, terminal);
  } catch (error) {
    if (!(error instanceof ClusterError) || clusterNamed) throw error;
    const message = 'no -f and no cluster; set manifests with -f PATH, or a kubeconfig with --kubeconfig';
    throw new SettingsError(message, { cause: error });
  }
}

export function placeFindings(store: Store): PlacedFinding[] {
  return [...store.placeDiagnostics().values()].flat().map(placed);
}

/** For the operator's log, a file's finding starts with its location. Commands need the location as a field. */
function placed(finding: Diagnostic): PlacedFinding {
  return { ...finding, location: '', ...finding.facts?.inFile };
}

export function asChanges(objects: readonly RawObject[]): ObjectChange[] {
  return objects.map((object) => ({ type: 'upsert', object }));
}
