// An ordinary month, in which nothing fails and so nothing may be lost. launch.ts starts this program in a network
// namespace. README.md says what is judged, and how to read a failure.
//
//   install the shop |── previews, changes and clients ──|── rest ──| clocks pass every retention |
//             tables      baseline of memory      memory    tables, alerts, logs    expiring tables

import { once, setMaxListeners } from 'node:events';
import { truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { within } from '#test/support/clients/hostile/attack.ts';
import { installCrds, startApiServer } from '#test/support/kubernetes/api-server.ts';
import type { ClusterFleet } from '#test/support/kubernetes/cluster-fleet.ts';
import { installGatewayCrds } from '#test/support/kubernetes/gateway-crds.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { startValkey } from '#test/support/servers/valkey-server.ts';
import { Activities } from './activities.ts';
import { runChanges, runClocks, untilServed } from './changes.ts';
import { measureBurstGroups, runClients } from './clients.ts';
import { Devices } from './devices.ts';
import type { MonthSettings } from './launch.ts';
import { allowancePerMinute, LimitClients } from './limits.ts';
import { watchMemory } from './memory.ts';
import { alertFigures, logFigures, startMonitoring } from './monitoring.ts';
import { Namespace } from './namespace.ts';
import { runPartner, startDns } from './partner.ts';
import { runPeople } from './people.ts';
import { askPods, Deployment } from './pods.ts';
import { previewConsumers, runPreviews } from './previews.ts';
import { type Gateway, startGateway } from './processes.ts';
import { balance, type Proxies, ProxyClient } from './proxy-client.ts';
import { runTeams, shareHost, type Teams } from './second-team.ts';
import { authority, editedRoutes, hosts, type Shop, shopObjects, tokenSeconds } from './shop.ts';
import { Tables } from './tables.ts';
import { activityFigures, exactly, type Figure, formatFigures, none } from './verdict.ts';

interface Users {
  readonly shop: Shop;
  readonly limits: LimitClients;
  readonly devices: Devices;
  readonly teams: Teams;
}

const settings = JSON.parse(process.argv[2] ?? '') as MonthSettings;
const { dir, minutes } = settings;
const figures: Figure[] = [];
const ownErrors: string[] = [];
const noteError = (error: unknown): void =>
  void ownErrors.push((error instanceof Error && error.stack) || String(error));

process.on('uncaughtException', noteError);
const stack = new AsyncDisposableStack();
const interrupted = Promise.race(['SIGINT', 'SIGTERM'].map((signal) => once(process, signal)));
await Promise.race([run().catch(noteError), interrupted.then(() => noteError('the run was interrupted'))]);
await stack.disposeAsync().catch(noteError);
figures.push(none('errors of the run itself', ownErrors));
const report = `${formatFigures(figures)}\n`;
writeFileSync(path.join(dir, 'report.md'), report);
// The backends, and any client that is stuck, end with this process.
process.stdout.write(report, () => process.exit(figures.some(isMissed) ? 1 : 0));

async function run(): Promise<void> {
  const { kubeconfig } = stack.use(await startApiServer()).access;
  await installCrds(kubeconfig);
  await installGatewayCrds(kubeconfig);
  stack.use(await startDns(dir));
  const valkey = stack.use(await startValkey());
  const gateway = await startGateway(stack, kubeconfig, settings);
  const { cluster } = gateway;
  const proxies = [new ProxyClient(cluster, 1, authority.ca), new ProxyClient(cluster, 2, authority.ca)] as const;
  const shop = await openShop(cluster, proxies);
  const devices = await Devices.install(shop.namespace, gateway.mqttPort, valkey.address);
  const teams = { shop: shop.namespace, blog: new Namespace(cluster.namespace.client, 'blog') };
  await shareHost(teams, proxies);
  // A thread prepares a changed certificate at its next handshake. These are enough to reach every thread.
  for (let turn = 0; turn < 20 * settings.threads; turn++)
    await balance(proxies, turn).ask(`https://${hosts.site}/k/0`, { hasOwnConnection: true });
  // The clients close their idle connections meanwhile.
  const [prometheus] = await Promise.all([startMonitoring(gateway), sleep(6000)]);
  stack.use(prometheus);
  const tables = new Tables(gateway);
  await tables.noteStart();
  for (const { files } of gateway.proxies) truncateSync(`${files}.access.log`);

  const limits = new LimitClients(proxies);
  const memory = await passMonth(gateway, proxies, { shop, limits, devices, teams });

  const judge = (step: Promise<Figure[]>): Promise<unknown> => step.then((some) => figures.push(...some), noteError);
  await judge(tables.promptFigures());
  figures.push(exactly('connections to the Pods of previews', await askPods('previewConnections'), 0));
  await judge(limits.figures(gateway, shop));
  await judge(alertFigures(prometheus, gateway, settings));
  await judge(logFigures(gateway));
  await judge(tables.expiringFigures(1 + previewConsumers(minutes)));
  if (settings.snapshots || memory.some(isMissed)) await gateway.writeSnapshots();
}

async function openShop({ namespace: { client }, port }: ClusterFleet, proxies: Proxies): Promise<Shop> {
  const login = await LoginServer.start();
  login.issuesRefreshTokens = true;
  login.edit('/token', (tokens) => ('refresh_token' in tokens ? { ...tokens, expires_in: tokenSeconds } : tokens));
  const [web, chat] = [await Deployment.start('web'), await Deployment.start('chat')];
  const shop = {
    namespace: new Namespace(client, 'shop'),
    port,
    login,
    web,
    chat,
    allowance: allowancePerMinute * minutes,
  };
  await shop.namespace.install(shopObjects(shop));
  await Promise.all(editedRoutes.map((route) => untilServed(proxies, route, 0)));
  return shop;
}

/** Adds the figures of the activities and of memory, and returns the latter. */
async function passMonth(
  gateway: Gateway,
  proxies: Proxies,
  { shop, limits, devices, teams }: Users,
): Promise<Figure[]> {
  const burstGroups = await measureBurstGroups(proxies);
  const activities = new Activities(dir, minutes);
  setMaxListeners(0, activities.signal);
  const running = [
    runPreviews(activities, gateway.cluster.namespace.client, proxies),
    runClocks(activities, gateway),
    ...runChanges(activities, shop, proxies),
    ...runClients(activities, proxies, burstGroups),
    ...runPeople(activities, shop, proxies),
    ...runPartner(activities, proxies),
    ...runTeams(activities, teams, proxies),
    devices.run(activities),
    ...limits.run(activities),
  ];
  let unfinished = running.length;
  const finished = Promise.all(running.map((each) => each.catch(noteError).then(() => unfinished--)));
  const memory = await watchMemory(activities, gateway, dir);
  await within(120, finished);
  figures.push(...activityFigures(activities), exactly('activities that never finished', unfinished, 0), ...memory);
  return memory;
}

function isMissed({ result }: Figure): boolean {
  return result === 'MISSED';
}
