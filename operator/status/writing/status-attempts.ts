// Decides what to write to an object's `status`: nothing if it is up to date, nothing yet if the state may be
// transient, otherwise one server-side apply with the uid and resourceVersion that the source has seen.
// status-writer.ts decides when an object is checked.
//
// HTTPServers and Ingresses of another class are left alone. If one used to be ours, an empty apply under our field
// manager removes what we wrote and keeps what others wrote.
//
// An address is given to an Ingress once its routes and endpoints are acknowledged, and then stays while it is ours. One
// that is sound and has no routes, because it is a canary or others have its hosts, gets it too: who deploys waits for it.

import type { Mapping } from '#proxy/primitives/mapping.ts';
import { ApiError, type ApiClient } from '#operator/kubernetes/client.ts';
import { gatewayEndpoints, type KnativeGateway } from '#operator/knative/options.ts';
import { objectPath } from '#operator/kubernetes/collection.ts';
import { managerPrefix, readKept, type Observed } from '#operator/kubernetes/read-object.ts';
import { isBefore } from '#operator/kubernetes/versions.ts';
import { readApiObject } from '#operator/kubernetes/watch-lines.ts';
import type { Clock } from '#proxy/process/clock.ts';
import { resourceKindsByName } from '#operator/resources/index.ts';
import { knativeClassOf } from '#operator/resources/knative-ingress.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type Condition, conditionReasons, conditionTypes } from '#operator/status/conditions.ts';
import { gatewayApiKinds } from '#operator/status/gateway/values.ts';
import type { ObjectStatus, StatusTable } from '#operator/status/status.ts';
import type { PublishedAddress } from './addresses.ts';
import { type GatewayApiOptions, gatewayApiWrite } from './gateway-status.ts';
import { knativeStatus } from './knative-status.ts';
import {
  aboutProxies,
  addressesBody,
  conditionsBody,
  hasOneClass,
  presentConditions,
  sameCondition,
} from './status-body.ts';
import { type Attempt, nothing } from './write-queue.ts';

export interface AttemptOptions {
  readonly client: Pick<ApiClient, 'request'>;
  readonly statuses: StatusTable;
  /** The object as compile sees it. */
  readonly objectOf: (key: string) => RawObject | undefined;
  /** The object in the API server, as the source last saw it. */
  readonly observed: (key: string) => Observed | undefined;
  readonly addresses: () => readonly PublishedAddress[];
  /** Whether another controller writes the object's status, although we serve it. */
  readonly leavesStatus?: (object: RawObject) => boolean;
  readonly className: string;
  /** Absent or null if no Knative Ingress is served. */
  readonly knative?: KnativeGateway | null;
  /** Absent if the Gateway API is not served. */
  readonly gatewayApi?: GatewayApiOptions | undefined;
  /** Whether every replica has reported what its proxies run. Used in the first ten seconds of a term. */
  readonly fleetKnown: () => boolean;
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly wallClock: () => number;
}

/** Milliseconds. */
const writerTimes = {
  /** Delay while acks from proxies are expected. */
  pending: 2_000,
  /** Delay when only the number of proxies running the object has changed. */
  progress: 10_000,
  /** Time for proxies and replicas to reconnect after a start, before they are reported as missing. */
  fleet: 10_000,
  /** Time to wait for a backend's first addresses. */
  backends: 10_000,
  /** For older Ingresses with the same paths to go: who replaces one, or its whole namespace, asks as soon as there is an address. */
  taken: 20_000,
  /** Doubled each time another writer overwrites our status. */
  overwritten: 1_000,
};
const longestOverwritten = 300_000;

/** Per-object state: when each wait began, and what was written. */
interface Track {
  pendingSince: number | null;
  backendsSince: number | null;
  /** Others had all of its paths when it was looked at last. */
  taken: boolean;
  overwrittenSince: number | null;
  overwritten: number;
  written: unknown;
  /** The API server's response, kept until the source has seen that version. */
  answer: Observed | null;
}

interface Looked {
  readonly key: string;
  readonly status: ObjectStatus;
  readonly object: RawObject;
  readonly present: Observed;
  readonly track: Track;
}

export class StatusAttempts {
  /** Ingresses that wait for their backends. */
  readonly awaiting = new Set<string>();
  private readonly options: AttemptOptions;
  private readonly manager: string;
  private readonly tracks = new Map<string, Track>();
  private since: number;
  /** CRDs of an older bundle have conditions by class only, and refuse others. */
  private summed = true;
  /** The GatewayClass of an older bundle has no `supportedFeatures`. */
  private listsFeatures = true;

  constructor(options: AttemptOptions) {
    this.options = options;
    this.manager = managerPrefix + options.className;
    this.since = options.clock.now();
  }

  /** Starts a term as leader. Earlier writes are unknown, and the fleet is only partly known. */
  begin(): void {
    this.tracks.clear();
    this.awaiting.clear();
    this.listsFeatures = true;
    this.since = this.options.clock.now();
  }

  drop(key: string): void {
    this.tracks.delete(key);
    this.awaiting.delete(key);
  }

  /** The source has seen the object in another version. */
  seen(key: string): void {
    const track = this.tracks.get(key);
    if (track?.answer == null) return;
    if (!isBefore(this.options.observed(key)?.version ?? '', track.answer.version)) track.answer = null;
  }

  attempt(key: string): Attempt {
    const status = this.options.statuses.all.get(key);
    const object = this.options.objectOf(key);
    const track = this.tracks.get(key) ?? newTrack();
    const present = track.answer ?? this.options.observed(key);
    if (status === undefined || object === undefined || present === undefined) return nothing;
    // Even our own address stays until the other controller replaces it: without any, external-dns deletes the host.
    if (this.options.leavesStatus?.(object) === true) {
      this.drop(key);
      return nothing;
    }
    const looked = { key, status, object, present, track };
    const attempt = this.isOurs(looked) ? this.attemptOurs(looked) : this.withdraw(looked);
    // Keep no state for the thousands of objects that need no write.
    if (attempt.kind !== 'nothing') this.tracks.set(key, track);
    return attempt;
  }

  private isOurs({ key, status: { diagnostics }, object }: Looked): boolean {
    const { statuses, className } = this.options;
    if (hasOneClass(object.kind)) return (object.spec['className'] ?? 'easegress') === className;
    if (object.kind === 'KnativeIngress') return knativeClassOf(object.annotations) === this.options.knative?.className;
    if (object.kind !== 'Ingress') return true;
    // An object of our class without units has findings that explain why; one of another class has none.
    return statuses.hasUnits(key) || diagnostics.some(({ code }) => !aboutClass.has(code));
  }

  private attemptOurs(looked: Looked): Attempt {
    const { kind } = looked.object;
    const { knative = null } = this.options;
    if (gatewayApiKinds.has(kind)) return this.attemptGatewayApi(looked);
    if (kind === 'KnativeIngress' && knative !== null) return this.attemptKnative(looked, knative);
    return kind === 'Ingress' ? this.attemptAddresses(looked) : this.attemptConditions(looked);
  }

  /** Also takes back what we wrote to an object that is no longer ours. */
  private attemptGatewayApi(looked: Looked): Attempt {
    const { gatewayApi, addresses, clock, wallClock } = this.options;
    const { status, present, track } = looked;
    if (gatewayApi === undefined) return nothing;
    const write = gatewayApiWrite(
      status,
      { status: present.status, owned: present.managers.includes(this.manager) },
      { ...gatewayApi, sharedAddresses: addresses(), listsFeatures: this.listsFeatures, now: wallClock() },
    );
    if (write === null) return this.settled(track);
    const { body, doubt } = write;
    const left = status.gatewayApi?.kind === 'class' ? 0 : this.termPatience(doubt === 'missing');
    if (left > 0) return later(left);
    const wait = doubt === 'pending' ? (track.pendingSince ??= clock.now()) + writerTimes.pending - clock.now() : 0;
    return wait > 0 ? later(wait) : this.apply(looked, body, write.id);
  }

  private attemptKnative(looked: Looked, gateway: KnativeGateway): Attempt {
    const { statuses, clock, wallClock } = this.options;
    const { key, status, present, track } = looked;
    const everywhere = statuses.everywhere(key, `endpoints/${gatewayEndpoints(gateway.privateHost)}`);
    const { ready, body, id } = knativeStatus(status, {
      gateway,
      everywhere,
      present: present.status,
      now: wallClock(),
    });
    if (ready === 'Unknown') this.awaiting.add(key);
    else this.awaiting.delete(key);
    if (body === null) return this.settled(track);
    const left = ready === 'False' ? 0 : this.termPatience();
    if (left > 0) return later(left);
    // Until then, the previous observedGeneration tells Knative to wait.
    const wait = ready === 'Unknown' ? (track.pendingSince ??= clock.now()) + writerTimes.pending - clock.now() : 0;
    return wait > 0 ? later(wait) : this.apply(looked, body, id);
  }

  private attemptConditions(looked: Looked): Attempt {
    const { className, wallClock } = this.options;
    const { status, object, present, track } = looked;
    const about = { kind: object.kind, className, present: present.status, now: wallClock(), summed: this.summed };
    const { fields } = status;
    if (fields === null) return nothing;
    const body = conditionsBody(status.conditions, { ...about, fields });
    if (body === null) return this.settled(track);
    // What runners have loaded is only known with the whole fleet.
    if (fields !== undefined && this.termPatience() > 0) return later(this.termPatience());
    if (fields !== undefined && conditionsBody(status.conditions, about) === null)
      return this.apply(looked, body, status);
    const wait = this.patience(track, status.conditions, presentConditions(object.kind, className, present.status));
    return wait > 0 ? later(wait) : this.apply(looked, body, status.conditions);
  }

  private attemptAddresses(looked: Looked): Attempt {
    const { present, track } = looked;
    const addresses = this.options.addresses();
    if (addresses.length === 0) return nothing;
    const published = present.managers.includes(this.manager);
    if (!published) {
      const wait = this.untilReached(looked);
      if (wait === null) return nothing;
      if (wait > 0) return later(wait);
    }
    const body = addressesBody(addresses, present.status);
    // Another controller may have written an identical status.
    if (body === null && published) return this.settled(track);
    return this.apply(looked, { loadBalancer: { ingress: addresses } }, addresses);
  }

  private withdraw(looked: Looked): Attempt {
    this.awaiting.delete(looked.key);
    return looked.present.managers.includes(this.manager) ? this.apply(looked, null, withdrawn) : nothing;
  }

  /** Milliseconds until an address may be published; null = wait for a change. */
  private untilReached({ key, status: { conditions, diagnostics }, track }: Looked): number | null {
    const { statuses, clock } = this.options;
    const taken = diagnostics.some(({ code }) => code === 'AllPathsTaken');
    const isSound = diagnostics.every(({ severity, code }) => severity !== 'error' && code !== 'HostPending');
    const idle = taken || (!statuses.hasUnits(key) && isSound);
    if (!idle && conditionOf(conditions, conditionTypes.programmed)?.status !== 'True') return null;
    const left = this.termPatience();
    if (left > 0) return left;
    const resolved = conditionOf(conditions, conditionTypes.resolvedRefs)?.status === 'True';
    // A backend without endpoints must not keep the others from being reached for ever.
    if (taken !== track.taken) track.backendsSince = null;
    track.taken = taken;
    track.backendsSince ??= clock.now();
    const patience = taken ? writerTimes.taken : writerTimes.backends;
    const done = resolved && !taken && statuses.reached(key);
    const wait = done ? 0 : Math.max(0, track.backendsSince + patience - clock.now());
    if (wait > 0) this.awaiting.add(key);
    else this.awaiting.delete(key);
    return wait;
  }

  /** Milliseconds to wait in case the desired conditions are transient. */
  private patience(track: Track, wanted: readonly Condition[], present: readonly Condition[]): number {
    const { clock } = this.options;
    const programmed = conditionOf(wanted, conditionTypes.programmed);
    const before = conditionOf(present, conditionTypes.programmed);
    if (programmed === undefined) return 0;
    if (programmed.status !== before?.status || programmed.reason !== before.reason) {
      const missing = programmed.status !== 'True' && aboutProxies.has(programmed.reason);
      const left = this.termPatience(missing);
      if (left > 0) return left;
    }
    const progress = wanted.every((each) => sameButMessage(each, conditionOf(present, each.type)));
    if (!progress && programmed.reason !== conditionReasons.pending) {
      track.pendingSince = null;
      return 0;
    }
    track.pendingSince ??= clock.now();
    const wait = progress ? writerTimes.progress : writerTimes.pending;
    return Math.max(0, track.pendingSince + wait - clock.now());
  }

  /** A new leader knows of no proxy yet, or only of its own. */
  private termPatience(missing = false): number {
    const { clock, fleetKnown } = this.options;
    const left = Math.max(0, this.since + writerTimes.fleet - clock.now());
    return left > 0 && (missing || !fleetKnown()) ? left : 0;
  }

  private settled(track: Track): Attempt {
    track.pendingSince = null;
    track.overwrittenSince = null;
    return nothing;
  }

  /** `wanted` keeps the same value for as long as the desired status is unchanged. */
  private apply(looked: Looked, status: Mapping | null, wanted: unknown): Attempt {
    const { clock } = this.options;
    const { track } = looked;
    if (track.written === wanted) {
      // Another writer overwrote the status. Back off further each time, so that the conflict causes little load.
      track.overwrittenSince ??= clock.now();
      const wait = Math.min(longestOverwritten, writerTimes.overwritten * 2 ** Math.min(track.overwritten, 20));
      const left = track.overwrittenSince + wait - clock.now();
      if (left > 0) return later(left);
    }
    const run = async (): Promise<void> => {
      try {
        await this.send(looked, status, wanted);
      } catch (error) {
        // An API server restored from a backup has lost the version that it returned, and no watch will deliver it.
        if (error instanceof ApiError && error.status === 409) track.answer = null;
        if (error instanceof ApiError && error.message.includes('.status.conditions: field not declared')) {
          this.summed = false;
        }
        if (error instanceof ApiError && error.message.includes('.status.supportedFeatures'))
          this.listsFeatures = false;
        throw error;
      }
    };
    return { kind: 'write', run };
  }

  private async send({ key, present, track, object }: Looked, status: Mapping | null, wanted: unknown): Promise<void> {
    const kind = resourceKindsByName.get(object.kind);
    if (kind === undefined) return;
    const { namespace, name } = object;
    const version = present.servedVersion ?? kind.version;
    const answer = await this.options.client.request({
      method: 'PATCH',
      path: `${objectPath({ ...kind, version }, namespace, name)}/status`,
      query: { fieldManager: this.manager, force: 'true' },
      contentType: 'application/apply-patch+yaml',
      body: {
        apiVersion: `${kind.group}/${version}`,
        kind: kind.apiKind ?? kind.kind,
        metadata: { name, namespace, uid: present.uid, resourceVersion: present.version },
        ...(status === null ? {} : { status }),
      },
    });
    track.overwritten = track.written === wanted ? track.overwritten + 1 : 0;
    Object.assign(track, { written: wanted, pendingSince: null, backendsSince: null, overwrittenSince: null });
    const { observed } = readKept(kind, readApiObject(answer));
    const seen = this.options.observed(key);
    // The watch event may have arrived before the response.
    if (observed !== null && isBefore(seen?.version ?? '', observed.version)) track.answer = observed;
  }
}

const withdrawn = Symbol('withdrawn');

/** Findings which mean that this operator does not serve the Ingress at all. */
const aboutClass: ReadonlySet<string> = new Set(['IngressClassNotFound', 'ParametersNotSupported']);

function newTrack(): Track {
  return {
    pendingSince: null,
    backendsSince: null,
    taken: false,
    overwrittenSince: null,
    overwritten: 0,
    written: null,
    answer: null,
  };
}

function later(ms: number): Attempt {
  return { kind: 'later', ms };
}

/** Only Programmed may differ in its message alone. */
function sameButMessage(wanted: Condition, present: Condition | undefined): boolean {
  if (present === undefined) return false;
  return sameCondition(
    wanted.type === conditionTypes.programmed ? { ...wanted, message: present.message } : wanted,
    present,
  );
}

function conditionOf(conditions: readonly Condition[], type: Condition['type']): Condition | undefined {
  return conditions.find((condition) => condition.type === type);
}
