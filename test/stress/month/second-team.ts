// A second team with a path on a host whose certificate the shop has. Both teams keep replacing their Ingresses, so each of
// them has the oldest Ingress in turn.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { type Activities, demandEqual, eventually } from './activities.ts';
import type { Namespace } from './namespace.ts';
import { balance, type Proxies } from './proxy-client.ts';
import { endpointSlice, podPorts, service } from './services.ts';
import { hosts, ingressAnnotations } from './shop.ts';

/** The Pod of each team responds with its own address. */
const podOf = { shop: '10.77.201.1', blog: '10.77.201.2' };
type Team = keyof typeof podOf;
export type Teams = Readonly<Record<Team, Namespace>>;

export async function shareHost({ shop, blog }: Teams, proxies: Proxies): Promise<void> {
  for (const object of objectsOf('shop')) await shop.create(object);
  await blog.install(objectsOf('blog'));
  for (const proxy of proxies) {
    const isServed = async () =>
      (await proxy.ask(`http://${hosts.shared}/blog`, { statuses: [200, 404, 503] })).status === 200;
    await eventually(`${proxy.name} serves the shared host`, isServed);
  }
}

export function runTeams(activities: Activities, teams: Teams, proxies: Proxies): Promise<void>[] {
  return (['shop', 'blog'] as const).flatMap((team, index) => [
    activities.repeat(`requests of ${team} on the shared host, with its certificate`, 1, async (round) => {
      const { text } = await balance(proxies, round).ask(`https://${hosts.shared}/${team}`, { hasOwnConnection: true });
      demandEqual(`the Pod of ${team}`, text, podOf[team]);
    }),
    // As `helm upgrade` does for a renamed Ingress.
    activities.repeat(`replaced Ingresses of ${team}`, 17 + 6 * index, async (revision) => {
      await teams[team].create(ingressOf(team, revision));
      await teams[team].delete(ingressOf(team, revision - 1));
    }),
  ]);
}

function objectsOf(team: Team): Mapping[] {
  const slice = endpointSlice('pages', [{ addresses: [podOf[team]] }], podPorts.preview);
  return [service('pages'), slice, ingressOf(team, 0)];
}

function ingressOf(team: Team, revision: number): Mapping {
  const tls = team === 'shop' ? [{ hosts: [hosts.shared], secretName: 'certificate' }] : [];
  const spec = { ingressClassName: 'easegress', tls, rules: [hostRule(hosts.shared, { [`/${team}`]: 'pages' })] };
  return ingress(`pages-${revision}`, spec, { annotations: ingressAnnotations({}) });
}
