// Counts the proxies behind the release's Service. A proxy that has lost its operator still serves but reports nothing,
// so it must keep functions from being scaled down.

import type { Clock } from '#proxy/common/process/clock.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { readyAddresses } from '#operator/kubernetes/election/live-replicas.ts';

export interface ReadyProxies extends Disposable {
  readonly count: () => number;
}

const intervalMs = 5_000;

export function watchReadyProxies(
  service: { readonly namespace: string; readonly name: string },
  { client, leadership, clock, log }: { client: ApiClient; leadership: Leadership; clock: Clock; log: Log },
): ReadyProxies {
  let count = 0;
  let cancel: (() => void) | null = clock.timer(0, () => void look());
  async function look(): Promise<void> {
    try {
      if (leadership.leading) {
        const addresses = await readyAddresses(client, service);
        const ipv6 = addresses.filter((address) => address.includes(':')).length;
        count = Math.max(ipv6, addresses.length - ipv6);
      }
    } catch (err) {
      log.debug({ err }, 'cannot count the proxies; keeping the previous number');
    }
    if (cancel !== null) cancel = clock.timer(intervalMs, () => void look());
  }
  return {
    count: () => count,
    [Symbol.dispose]() {
      cancel?.();
      cancel = null;
    },
  };
}
