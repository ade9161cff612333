// Provides the addresses published in Ingress status. A flag selects the source: a static list, a Service, or the nodes
// with a ready proxy of the release. While the source has none, the last known addresses are kept, so that a cloud
// briefly withdrawing an address does not remove it from ten thousand objects.

import type { V1Pod } from '@kubernetes/client-node';
import type { ApiDeps } from '#operator/kubernetes/client/deps.ts';
import type { Json } from '#operator/kubernetes/json.ts';
import { ListWatch, type Change } from '#operator/kubernetes/watch/list-watch.ts';
import type { ApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { publishedAddresses, serviceAddresses, type PublishedAddress } from './addresses.ts';

/** The flag values; at most one is set. */
export interface PublishSettings {
  /** `namespace/name`, `` = none. */
  readonly publishService: string;
  readonly publishStatusAddress: readonly string[];
  readonly publishNodeAddresses: boolean;
  readonly release: string;
  readonly podNamespace: string;
}

export interface AddressSource extends AsyncDisposable {
  /** Empty if the addresses are unknown or must not be published. */
  readonly addresses: readonly PublishedAddress[];
  /** Calls `listener` when the addresses change. Returns an unsubscribe function. */
  onChange(listener: () => void): () => void;
}

export interface AddressSourceDeps extends ApiDeps {}

/** Selects the release's proxy Pods by the labels that its chart sets. */
const podLabels = (release: string): string =>
  `app.kubernetes.io/instance=${release},app.kubernetes.io/component=proxy`;

export function addressSource(settings: PublishSettings, deps: AddressSourceDeps): AddressSource {
  const { publishService, publishStatusAddress, publishNodeAddresses, release, podNamespace } = settings;
  if (publishService !== '') {
    const [namespace = '', name = ''] = publishService.split('/');
    const path = `/api/v1/namespaces/${namespace}/services`;
    return new WatchedAddresses(deps, { path, name, what: `Service ${publishService}` }, serviceAddresses);
  }
  if (publishNodeAddresses) {
    const path = `/api/v1/namespaces/${podNamespace}/pods`;
    const what = `Pods of ${release} in ${podNamespace}`;
    return new WatchedAddresses(deps, { path, labels: podLabels(release), what }, nodeAddresses);
  }
  const addresses = publishedAddresses(publishStatusAddress);
  return { addresses, onChange: () => () => undefined, [Symbol.asyncDispose]: () => Promise.resolve() };
}

interface Place {
  readonly path: string;
  readonly name?: string;
  readonly labels?: string;
  /** For messages. */
  readonly what: string;
}

class WatchedAddresses implements AddressSource {
  addresses: readonly PublishedAddress[] = [];
  private readonly listeners = new Set<() => void>();
  private readonly objects = new Map<string, readonly PublishedAddress[]>();
  private readonly watch: ListWatch<readonly PublishedAddress[]>;
  private readonly running: Promise<void>;

  constructor(
    { client, clock, random, log }: AddressSourceDeps,
    { what, ...place }: Place,
    keep: (object: ApiObject) => readonly PublishedAddress[],
  ) {
    this.watch = new ListWatch({
      client,
      ...place,
      metadataOnly: false,
      keep,
      onChange: (changes) => this.take(changes),
      listed: () => {
        if (this.addresses.length === 0) log.warn({}, `${what} has no address yet, so Ingresses get none`);
      },
      troubled: (trouble) => {
        if (trouble === null) log.info({}, `${what} can be read again`);
        else
          log.warn(
            { reason: trouble.message },
            `${what} cannot be read, so the addresses of Ingresses are not updated`,
          );
      },
      clock,
      random,
    });
    this.running = this.watch.run();
  }

  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.watch[Symbol.dispose]();
    await this.running;
  }

  private take(changes: readonly Change<readonly PublishedAddress[]>[]): void {
    for (const change of changes) {
      if (change.type === 'delete') this.objects.delete(change.key);
      else this.objects.set(change.key, change.value);
    }
    const texts = [...this.objects.values()].flat().map((each) => ('ip' in each ? each.ip : each.hostname));
    const next = publishedAddresses(texts);
    if (next.length === 0 || JSON.stringify(next) === JSON.stringify(this.addresses)) return;
    this.addresses = next;
    for (const listener of this.listeners) listener();
  }
}

function nodeAddresses({ status }: Json<V1Pod>): readonly PublishedAddress[] {
  const { conditions = [], hostIPs = [], hostIP = '' } = status ?? {};
  if (!conditions.some((each) => each.type === 'Ready' && each.status === 'True')) return [];
  return publishedAddresses(hostIPs.length > 0 ? hostIPs.map(({ ip }) => ip) : [hostIP]);
}
