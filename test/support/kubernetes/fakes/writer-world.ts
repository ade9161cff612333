// A status writer with the real compile and status code, and a fake clock. The API server is a map that stores what is
// applied, and the test decides what the proxies run.

import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { logTo } from '#proxy/common/process/log.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import { ingressOfFiles, type IngressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { gatewayWriter } from '#operator/dialects/gateway-api/status/writer.ts';
import { ingressWriter } from '#operator/dialects/ingress/status.ts';
import { type ApiRequest, ApiError } from '#operator/kubernetes/client/client.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import type { Observed } from '#operator/kubernetes/watch/read-object.ts';
import { easegressGatewayController } from '#operator/dialects/gateway-api/resources/gateway-class.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { AckState, SessionAcks } from '#operator/fleet/publish/acks.ts';
import type { StatusChange, StatusTable } from '#operator/control/status/status.ts';
import type { PublishedAddress } from '#operator/control/status/writing/addresses.ts';
import { StatusWriter } from '#operator/control/status/writing/status-writer.ts';
import type { ObjectChange } from '#operator/control/store.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { createCompiler, createStatusTable } from '#test/support/extensions.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';

type Mapping = Readonly<Record<string, unknown>>;

export interface Sent {
  readonly path: string;
  readonly body: Mapping & { readonly metadata: Mapping; readonly status?: Mapping };
}

export class WriterWorld implements Disposable {
  readonly clock = new FakeClock();
  /** Status writes. */
  readonly sent: Sent[] = [];
  readonly events: Sent[] = [];
  readonly logged: string[] = [];
  /** Responses for the next requests; they take precedence over all others. */
  readonly refusals: ApiError[] = [];
  /** Whether Event writes get a 500. */
  eventsFail = false;
  /** Writes succeed but are lost, as after restoring a backup. */
  forgets = false;
  addresses: readonly PublishedAddress[] = [{ ip: '203.0.113.7' }];
  /** The annotation of the Gateway API's CRDs. Null means that reading them is forbidden. */
  bundleVersion: string | null = 'v1.6.3';
  /** If false, the proxies keep running their previous units. */
  acknowledging = true;
  proxies = 1;
  connected = true;
  quarantined = false;
  fleetKnown = true;
  leading = true;
  mayWrite = true;
  readonly statuses: StatusTable;
  readonly writer: StatusWriter;
  private readonly compiler: Compiler;
  private readonly objects = new Map<string, RawObject>();
  private readonly stored = new Map<string, Observed>();
  private readonly observers = new Set<(key: string) => void>();
  private readonly leaders = new Set<(leading: boolean) => void>();
  private readonly movers = new Set<() => void>();
  private applied = new Map<string, string>();
  /** How many of the proxies are up to date, counted from the first. */
  private upToDate = 1;
  private version = 1000;

  /** `before`: statuses that the API server has, by key. */
  constructor(
    objects: readonly RawObject[] = [],
    before: Readonly<Record<string, Mapping>> = {},
    classes: Partial<Pick<IngressOptions, 'classByName' | 'classless'>> = {},
  ) {
    this.compiler = createCompiler({
      portMode: 'files',
      ingress: { ...ingressOfFiles, classByName: true, classless: false, ...classes },
    });
    for (const object of objects) this.store(object);
    for (const [key, status] of Object.entries(before)) this.overwrite(key, status, ['easegress/easegress']);
    const controllers = { controllerName: ingressOfFiles.controller, adoptedController: easegressGatewayController };
    this.statuses = createStatusTable(
      () => 0,
      (key) => this.writer.stored(key),
    );
    const leadership: Leadership = {
      leading: true,
      mayWrite: () => this.mayWrite,
      onChange: (listener) => subscribed(this.leaders, listener),
    };
    Object.defineProperty(leadership, 'leading', { get: () => this.leading });
    const addresses = {
      addresses: this.addresses,
      onChange: (listener: () => void) => subscribed(this.movers, listener),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
    Object.defineProperty(addresses, 'addresses', { get: () => this.addresses });
    this.writer = new StatusWriter({
      client: { request: (request) => this.answer(request) },
      leadership,
      statuses: this.statuses,
      objectOf: (key) => this.objects.get(key),
      source: {
        observed: (key) => this.stored.get(key),
        onObserved: (listener) => subscribed(this.observers, listener),
      },
      addresses,
      className: 'easegress',
      kinds,
      writers: [ingressWriter, (deps) => gatewayWriter(deps, controllers)],
      instance: 'operator-1',
      fleetKnown: () => this.fleetKnown,
      clock: this.clock,
      wallClock: () => this.clock.now(),
      random: () => 0.5,
      log: logTo((_level, _fields, message) => void this.logged.push(message)),
    });
    this.change(...objects.map((object): ObjectChange => ({ type: 'upsert', object })));
  }

  [Symbol.dispose](): void {
    this.writer[Symbol.dispose]();
  }

  /** Objects that are new or changed. */
  put(...objects: readonly RawObject[]): void {
    for (const object of objects) this.store(object);
    this.change(...objects.map((object): ObjectChange => ({ type: 'upsert', object })));
  }

  remove(object: RawObject): void {
    const key = keyOf(object);
    this.objects.delete(key);
    this.stored.delete(key);
    this.change({ type: 'delete', key });
  }

  /** All proxies, or only the first `upToDate`, acknowledge their current units. */
  ack(upToDate = this.proxies): void {
    this.upToDate = upToDate;
    if (this.acknowledging) {
      this.applied = new Map([...this.compiler.units().values()].map(({ unit, inputs }) => [unit.name, inputs]));
    }
    this.emit({ acks: this.acks(), acked: 'all' });
  }

  lead(leading: boolean): void {
    this.leading = leading;
    this.mayWrite = leading;
    for (const listener of this.leaders) listener(leading);
  }

  publish(...addresses: readonly PublishedAddress[]): void {
    this.addresses = addresses;
    for (const listener of this.movers) listener();
  }

  /** Simulates a status write by another client. */
  overwrite(key: string, status: Mapping, managers: readonly string[] = []): void {
    const before = this.stored.get(key);
    this.stored.set(key, { uid: before?.uid ?? `uid of ${key}`, version: String(++this.version), status, managers });
    for (const listener of this.observers) listener(key);
  }

  /** Runs until all remaining work is waiting for the clock. */
  async settle(ms = 0): Promise<void> {
    for (let i = 0; i < 20; i++) await Promise.resolve();
    this.clock.advance(ms);
    for (let i = 0; i < 20; i++) await Promise.resolve();
  }

  statusOf(key: string): Mapping {
    return this.stored.get(key)?.status ?? {};
  }

  private acks(): AckState {
    const units = this.compiler.units();
    const session = (i: number): SessionAcks => ({
      id: `session-${i}`,
      proxy: `proxy-${i}`,
      pod: { namespace: 'default', name: `proxy-${i}`, uid: `uid-${i}` },
      quarantined: this.quarantined,
      holds: (unit) => units.has(unit),
      applied: (unit) => (i <= this.upToDate ? this.applied.get(unit) : undefined),
      rejected: new Map(),
    });
    return { sessions: this.connected ? Array.from({ length: this.proxies }, (_, i) => session(i + 1)) : [] };
  }

  private change(...changes: ObjectChange[]): void {
    const delta = this.compiler.update(changes);
    // A changed unit is a later step of the view, so its earlier acknowledgement no longer counts.
    for (const { unit } of delta.upserts) this.applied.delete(unit.name);
    this.emit({ objects: changes, delta });
  }

  private emit(change: StatusChange): void {
    this.writer.take(this.statuses.update(change), change);
  }

  private store(object: RawObject): void {
    const key = keyOf(object);
    this.objects.set(key, object);
    const { status, managers } = this.stored.get(key) ?? { status: {}, managers: [] };
    this.overwrite(key, status, managers);
  }

  private async crd(): Promise<unknown> {
    // A test sets the version after the constructor has returned.
    await Promise.resolve();
    if (this.bundleVersion === null) throw new ApiError(403, {});
    return { metadata: { annotations: { 'gateway.networking.k8s.io/bundle-version': this.bundleVersion } } };
  }

  /** Like the API server: assigns a new version, keeps the entries of other classes, and notifies the watch at once. */
  private answer({ path, body }: ApiRequest): Promise<unknown> {
    if (path.includes('/customresourcedefinitions/')) return this.crd();
    const refusal = this.refusals.shift();
    if (refusal !== undefined) return Promise.reject(refusal);
    const sent = { path, body: body as Sent['body'] };
    const { kind, metadata, status } = sent.body;
    (kind === 'Event' ? this.events : this.sent).push(sent);
    if (kind === 'Event') return this.eventsFail ? Promise.reject(new ApiError(500, {})) : Promise.resolve({});
    const key = `${String(kind)}/${String(metadata['namespace'])}/${String(metadata['name'])}`;
    if (this.stored.get(key)?.version !== metadata['resourceVersion']) {
      return Promise.reject(new ApiError(409, { reason: 'Conflict' }));
    }
    if (this.forgets) return Promise.resolve({ metadata: { ...metadata, resourceVersion: '9999' }, status });
    const others = mappingsIn(this.statusOf(key)['classes']).filter(({ className }) => className !== 'easegress');
    const merged = {
      ...status,
      ...(others.length > 0 && { classes: [...others, ...mappingsIn(status?.['classes'])] }),
    };
    this.overwrite(key, merged, status === undefined ? [] : ['easegress/easegress']);
    const { version, uid } = this.stored.get(key) as Observed;
    return Promise.resolve({ metadata: { ...metadata, uid, resourceVersion: version }, status: merged });
  }
}

function subscribed<T>(all: Set<T>, listener: T): () => void {
  all.add(listener);
  return () => all.delete(listener);
}
