// Sets up status writing for the composition root: the objects' stored conditions for the status table, and the writer
// once the table exists. Leader election happens elsewhere.

import { onceBack } from '#operator/kubernetes/back-off.ts';
import type { KnativeGateway } from '#operator/knative/options.ts';
import type { ApiClient } from '#operator/kubernetes/client.ts';
import type { Leadership } from '#operator/kubernetes/leadership.ts';
import type { NginxOptions } from '#operator/nginx/options.ts';
import { easegressGatewayController } from '#operator/resources/gateway/gateway-class.ts';
import { ingressController } from '#operator/resources/ingress/class.ts';
import { hasNginxClass } from '#operator/resources/ingress/nginx-class.ts';
import type { Clock } from '#proxy/process/clock.ts';
import type { Condition } from '#operator/status/conditions.ts';
import type { StatusTable } from '#operator/status/status.ts';
import type { Store } from '#operator/store/store.ts';
import type { Log } from '#proxy/process/log.ts';
import { addressSource, type AddressSource, type PublishSettings } from './address-source.ts';
import type { GatewayAddresses } from './gateway-status.ts';
import { storedConditions } from './status-body.ts';
import { StatusWriter, type ObservedObjects } from './status-writer.ts';

export interface WritingSettings extends PublishSettings {
  readonly className: string;
  readonly podName: string;
  readonly nginxPublish?: boolean;
  /** Also the `controllerName` of our GatewayClasses. */
  readonly ingressController?: string;
  readonly easegressGatewayClasses?: boolean;
}

export interface WritingKit {
  readonly client: ApiClient;
  readonly source: ObservedObjects;
  readonly leadership: Leadership;
  readonly nginx?: NginxOptions;
  /** Absent or null if no Knative Ingress is served. */
  readonly knative?: KnativeGateway | null;
  /** Absent if no Gateway gets a Service of its own. */
  readonly gatewayAddresses?: GatewayAddresses | undefined;
  /** Whether every replica has reported what its proxies run. Call StatusWriter.refresh() when it turns true. */
  readonly fleetKnown?: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export interface StatusWriting extends AsyncDisposable {
  /** Stored conditions of an object that the status table does not know yet. */
  readonly stored: (key: string) => readonly Condition[];
  readonly addresses: Pick<AddressSource, 'addresses' | 'onChange'>;
  /** The caller must dispose of the writer. */
  start(statuses: StatusTable, store: Pick<Store, 'get'>): StatusWriter;
  /** Only the leader knows the proxies of other replicas. */
  leads(): boolean;
  /** The API server's time in milliseconds since 1970, so that replicas with clock skew agree on certificate expiry. */
  wallClock(): number;
}

export function openWriting(settings: WritingSettings, kit: WritingKit): StatusWriting {
  const { source, clock, client } = kit;
  const random = (): number => Math.random();
  const addresses = addressSource(settings, { ...kit, random });
  const { className, podName } = settings;
  const controllers = {
    controllerName: settings.ingressController ?? ingressController,
    adoptedController: settings.easegressGatewayClasses === true ? easegressGatewayController : null,
  };
  const wallClock = (): number => client.serverClock.now();
  return {
    wallClock,
    addresses,
    stored: (key) => storedConditions(key, source.observed(key)?.status ?? {}, { className, ...controllers }),
    start: (statuses, store) =>
      new StatusWriter({
        ...kit,
        statuses,
        objectOf: (key) => store.get(key),
        addresses,
        leavesStatus: (object) => settings.nginxPublish !== true && hasNginxClass(object, kit.nginx),
        className,
        gatewayApi: { ...controllers, ownAddresses: kit.gatewayAddresses },
        instance: podName === '' ? 'easegress-operator' : podName,
        clock,
        wallClock,
        random,
        away: () => client.reach.state === 'away',
        onBack: (listener) => onceBack(listener, { clock, random, reach: client.reach }),
      }),
    leads: () => kit.leadership.leading,
    [Symbol.asyncDispose]: () => addresses[Symbol.asyncDispose](),
  };
}
