// Clients that exceed the limits of the live routes on purpose, while those routes are edited and the clocks are set.

import { setTimeout as sleep } from 'node:timers/promises';
import type { UsageRow } from '#operator/control/usage/usage-rows.ts';
import { debugPage } from '#test/support/gateway/fleet.ts';
import { type Activities, demandEqual } from './activities.ts';
import type { Gateway } from './processes.ts';
import { balance, type Proxies, type ProxyClient } from './proxy-client.ts';
import { fleetLimit, hosts, maxConcurrent, type Shop } from './shop.ts';
import { exactly, type Figure } from './verdict.ts';

/** The client of the month-long limit sends three times as much. */
export const allowancePerMinute = 20;
const statuses = [200, 429];
const dayMs = 86_400_000;

export class LimitClients {
  private readonly proxies: Proxies;
  private readonly admitted = new Map<ProxyClient, number>();
  private billed = 0;

  constructor(proxies: Proxies) {
    this.proxies = proxies;
  }

  run(activities: Activities): Promise<void>[] {
    const { proxies, admitted } = this;
    return [
      activities.repeat('requests at the month-long limit', 0.5, async (round) => {
        const proxy = balance(proxies, round);
        const { status } = await proxy.ask(`http://${hosts.limits}/k/1`, { statuses });
        if (status === 200) admitted.set(proxy, (admitted.get(proxy) ?? 0) + 1);
      }),
      activities.repeat('requests with a quota', 0.5, async (round) => {
        const headers = { authorization: 'Bearer key-of-paying' };
        await balance(proxies, round).ask(`http://${hosts.quota}/k/0`, { headers });
        this.billed++;
      }),
      activities.repeat('exact concurrency limits', 5, (round) => exceedConcurrency(balance(proxies, round))),
      activities.repeat('exact limits over both proxies', 20, (round) => exceedFleetLimit(proxies, round)),
    ];
  }

  /** Call this when the proxies have had time to report their usage. */
  async figures({ operator }: Gateway, { allowance }: Shop): Promise<Figure[]> {
    const total = await debugPage<UsageRow[]>(operator.member, 'usage')
      .then((rows) => rows.find(({ consumer, measure }) => consumer === 'paying' && measure === 'requests'))
      .catch(() => undefined);
    return [
      ...this.proxies.map((proxy) =>
        exactly(`${proxy.name}: admitted by the month-long limit`, this.admitted.get(proxy), allowance),
      ),
      exactly("the total of the quota's consumer", total && total.thisMonth + total.lastMonth, this.billed),
    ];
  }
}

/** The later requests arrive while the first ones are open, often after an edit. */
async function exceedConcurrency(proxy: ProxyClient): Promise<void> {
  using streams = new DisposableStack();
  for (const wanted of [200, 429]) {
    const open = async (): Promise<void> => {
      const response = await proxy.open(`http://${hosts.limits}/events`, { hasOwnConnection: true });
      streams.defer(() => response.destroy());
      demandEqual(`the status at the concurrency limit of ${proxy.name}`, response.statusCode ?? 0, wanted);
    };
    for (let n = 0; n < maxConcurrent; n++) await open();
    await sleep(2000);
  }
}

/** Such a limit is only exact for a client that leaves the proxies time to exchange their counts. */
async function exceedFleetLimit(proxies: Proxies, round: number): Promise<void> {
  const began = Date.now();
  let admitted = 0;
  for (let turn = 0; turn < fleetLimit + 2; turn++) {
    const headers = { 'x-client': String(round) };
    const { status } = await balance(proxies, turn).ask(`http://${hosts.limits}/k/2`, { headers, statuses });
    if (status === 200) admitted++;
    await sleep(3000);
  }
  // The limit begins anew at midnight, by each proxy's own clock.
  const isMidnight = Math.floor((began - 60_000) / dayMs) !== Math.floor((Date.now() + 60_000) / dayMs);
  demandEqual(
    'requests that both proxies admitted',
    isMidnight ? Math.min(admitted, fleetLimit) : admitted,
    fleetLimit,
  );
}
