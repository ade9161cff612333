// What administrators and controllers do to the live routes in an ordinary month. A change only counts once it has arrived.

import { namesServed } from '../chaos/served-certificate.ts';
import { type Activities, eventually } from './activities.ts';
import type { Gateway } from './processes.ts';
import { balance, type Proxies } from './proxy-client.ts';
import { certificate, type EditedRoute, editedRoutes, hosts, secrets, type Shop } from './shop.ts';

/** The errors that a wall clock has in turn. With much larger errors, a proxy would be right to refuse fresh tokens. */
const clockErrorsMs = [0, 25_000, 0, -25_000];

export function runChanges(activities: Activities, shop: Shop, proxies: Proxies): Promise<void>[] {
  const { namespace, web } = shop;
  const edits = editedRoutes.map((route) =>
    activities.repeat(`edits of ${route.name}`, 11, async (revision) => {
      for (const object of route.objects(revision, shop)) await namespace.patch(object);
      await untilServed(proxies, route, revision);
    }),
  );
  return [
    ...edits,
    activities.repeat('rollouts', 29, (round) =>
      // The last rollout outlasts the other clients.
      web.roll(namespace, () => balance(proxies, round).ask(`http://${hosts.site}/k/0`)),
    ),
    activities.repeat('labels on Secrets', 7, async (round) => {
      const labels = { backup: String(round) };
      for (const name of secrets) await namespace.patch({ kind: 'Secret', metadata: { name, labels } });
    }),
    activities.repeat('renewed certificates', 19, async (round) => {
      const marker = `renewal-${round}.test`;
      await namespace.patch(certificate(marker));
      for (const { name, secure: port, ca } of proxies) {
        await eventually(`${name} serves ${marker}`, async () => {
          const names = await namesServed({ host: '127.0.0.1', port, servername: hosts.site, ca });
          if (names === '') throw new Error(`a handshake with ${name} failed`);
          return names.includes(marker);
        });
      }
    }),
  ];
}

/** The clocks of the processes differ from each other most of the time, and are right at the end. */
export async function runClocks(activities: Activities, { all }: Gateway): Promise<void> {
  const set = (errorOf: (index: number) => number): Promise<unknown> =>
    Promise.all(all.map((each, index) => each.setClocks({ wall: errorOf(index), monotonic: 0 })));
  await activities.repeat('steps of all clocks', 17, (round) =>
    set((index) => clockErrorsMs[(round + index) % clockErrorsMs.length] ?? 0),
  );
  await set(() => 0);
}

/** Revision 0 is the installation, during which the route may be missing or closed. */
export async function untilServed(
  proxies: Proxies,
  { name, url, status }: EditedRoute,
  revision: number,
): Promise<void> {
  const arrivals = proxies.map((proxy) =>
    eventually(`${proxy.name} serves revision ${revision} of ${name}`, async () => {
      const asked = proxy.ask(url, { statuses: [status] });
      const reply = await (revision === 0 ? asked.catch(() => null) : asked);
      return reply?.headers[`x-revision-${name}`] === String(revision);
    }),
  );
  await Promise.all(arrivals);
}
