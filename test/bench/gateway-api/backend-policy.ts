// Two benchmarks of BackendPolicies: how many requests still fail when one of four Pods responds with 500, and how long
// the edit of a Gateway's policy takes to reach the Gateway's 1,000 routes, and delays new endpoints.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { until } from '#test/support/until.ts';
import { untilBody } from '../cluster/gateway.ts';
import { Pod } from '../cluster/pods.ts';
import { ready } from '../cluster/world.ts';
import { atMost, exactly, type Figure, median, noted, shown } from '../figures.ts';
import { cpuNanos } from '../processes.ts';
import { type Site, statusWritten, Traffic } from './site.ts';

const targetRefs = [{ kind: 'Gateway', name: 'main' }];

/** Each policy has its own route and Service, so that no measurement inherits the ejections of another. */
const policies: Readonly<Record<string, Mapping | null>> = {
  'without a policy': null,
  'with `outlierDetection`': { outlierDetection: {} },
  'with `outlierDetection` and `retry`': { outlierDetection: {}, retry: {} },
};

export async function failingPod(site: Site): Promise<Figure[]> {
  const { world, gateway, namespace } = site;
  const podPort = 8090;
  const addresses = [1, 2, 3, 4].map((n) => `10.77.98.${n}`);
  await using pods = new AsyncDisposableStack();
  for (const [n, address] of addresses.entries()) pods.use(await Pod.start(address, podPort, n === 0 ? 500 : 200));
  const cases = Object.entries(policies).map(([title, policy], n) => ({ title, policy, name: `case-${n}` }));
  for (const { name, policy } of cases) {
    await world.createBackend(namespace, name, addresses, podPort);
    await site.addRoute(name, `${name}.bench.test`, name);
    if (policy !== null) await site.add('BackendPolicy', name, { targetRefs: [{ kind: 'Service', name }], ...policy });
  }
  await site.start();
  // The cases run together, and for long enough that an ejected Pod is tried again.
  const running = cases.map((each) => ({
    ...each,
    traffic: new Traffic(gateway.port, () => `${each.name}.bench.test`, 40),
  }));
  await sleep(site.bench.short ? 10_000 : 45_000);
  return Promise.all(
    running.map(async ({ title, policy, traffic }) => {
      const detail = await traffic.stop();
      const what = `one of four Pods responds with 500: failed requests ${title}`;
      const percent = (100 * traffic.failures.length) / traffic.sent;
      return { ...(policy === null ? noted(what, percent, ' %') : atMost(what, 1, percent, ' %')), detail };
    }),
  );
}

export async function policyEdit(site: Site): Promise<Figure[]> {
  const { world, gateway } = site;
  const [size, edits] = site.bench.short ? [200, 3] : [1000, 7];
  await world.each(size, (n) => site.addApp(n));
  // Each edit renames the cookie of sticky sessions, because responses show that name.
  const sessions = (cookie: string): Mapping => ({
    loadBalance: { stickySession: { mode: 'DurationBased', lbCookieName: cookie } },
  });
  await site.add('BackendPolicy', 'all', { targetRefs, retry: {}, outlierDetection: {}, ...sessions('initial') });
  const { operator, proxy } = await site.start();
  await using connection = new KeptConnection(gateway.port);
  for (let n = 0; n < size; n++) await untilBody(connection, world.app(n).host, '200');
  const setsCookie = async (n: number, cookie: string): Promise<boolean> => {
    const { headers } = await connection.ask(get('/', world.app(n).host));
    return headers.get('set-cookie')?.[0]?.startsWith(`${cookie}=`) === true;
  };
  const traffic = new Traffic(gateway.port, (request) => world.app(request % size).host, 40);
  const seconds: number[] = [];
  const cpuMs: number[] = [];
  const usedMs = (): number => (cpuNanos(operator.pid) + cpuNanos(proxy.pid)) / 1e6;
  for (let edit = 0; edit < edits; edit++) {
    await statusWritten(operator);
    await sleep(2000);
    const cookie = `edit${edit}`;
    const [began, usedBefore] = [performance.now(), usedMs()];
    await site.edit('BackendPolicy', 'all', sessions(cookie));
    await until('the edit is served', () => setsCookie(size - 1, cookie));
    seconds.push((performance.now() - began) / 1000);
    cpuMs.push(usedMs() - usedBefore);
    // A proxy switches all routes at once.
    for (let n = 0; n < size; n += 50) if (!(await setsCookie(n, cookie))) throw new Error(`route ${n} lacks the edit`);
  }
  // These edits are separate, because polling for the endpoint takes CPU time from the edit.
  const waits: number[] = [];
  for (let edit = 1; edit <= 3; edit++) {
    await statusWritten(operator);
    await sleep(2000);
    const [cookie, address, app] = [`moved${edit}`, `10.77.97.${edit}`, world.app(0)];
    await site.edit('BackendPolicy', 'all', sessions(cookie));
    await sleep(50);
    const began = performance.now();
    await world.setEndpoints({ namespace: site.namespace, name: app.name }, [ready(address)]);
    await untilBody(connection, app.host, `200 ${address} `);
    waits.push(performance.now() - began);
    await until('the edit is served', () => setsCookie(size - 1, cookie));
  }
  const detail = await traffic.stop();
  return [
    {
      ...atMost(
        `an edit of a BackendPolicy with ${shown(size)} routes is served after, at worst`,
        2,
        Math.max(...seconds),
        ' s',
      ),
      detail: `median ${shown(median(seconds), ' s')}, with ${shown(median(cpuMs), ' ms')} of CPU`,
    },
    {
      ...atMost('an endpoint that is replaced during such an edit gets requests after', 400, median(waits), ' ms'),
      detail: `median of three; at worst ${shown(Math.max(...waits), ' ms')}`,
    },
    { ...exactly('requests that failed meanwhile', 0, traffic.failures.length), detail },
  ];
}
