// Polls the SRV records (RFC 2782) of each service at a DNS server. The same server resolves their targets, because names
// such as `node1.node.consul` are unknown to the system's resolver.

import type { SrvRecord } from 'node:dns';
import { type Driver, type Instance, noAnnouncer, type Watch } from '#operator/features/registries/discovery/driver.ts';
import { inBatches } from '#operator/features/registries/discovery/metadata.ts';
import { poll } from '#operator/features/registries/discovery/poll.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { DnsServer } from './dns-server.ts';

/** What earlier polls have found out. It outlives sessions, because each failure of the server ends one. */
interface History {
  readonly tcpServers: Map<string, Set<string>>;
  /** The addresses of each service's targets at its last poll. */
  readonly addresses: Map<string, ReadonlyMap<string, readonly string[]>>;
}

const histories = new WeakMap<Transport['spec'], History>();

/** Beside other weights, RFC 2782 gives a target with the weight 0 "a very small chance of being selected". */
const leastWeight = 0.01;
const maxRemarks = 3;
const remedy = 'register targets by IP address, or let the DNS server resolve their names';

export const dnsDriver: Driver = {
  watch: (transport, watch) => poll(transport, watch, () => readAll(transport, watch)),
  read: async (transport, service) => readService(transport, await serverOf(transport), service),
  announcer: noAnnouncer,
};

/** A name that fails only affects its own service. If the server answers for no service, the next endpoint is tried. */
async function readAll(transport: Transport, watch: Watch): Promise<void> {
  const server = await serverOf(transport);
  const failures = new Map<string, unknown>();
  let hasAnswered = false;
  const { addresses, tcpServers } = historyOf(transport);
  for (const byService of [addresses, tcpServers])
    for (const service of byService.keys()) if (!watch.services.has(service)) byService.delete(service);
  await inBatches(watch.services, async (service) => {
    try {
      watch.report(service, await readService(transport, server, service));
      hasAnswered = true;
    } catch (error) {
      // With a silent server, each further service would wait for its own timeout.
      if (!(error instanceof RegistryError) || (error.reason === 'Unreachable' && !hasAnswered)) throw error;
      failures.set(service, error);
    }
  });
  // Sorted, so that the status names the same problems in each round.
  watch.remark([...server.remarks].toSorted().slice(0, maxRemarks).join(' '));
  const failed = [...failures.keys()].toSorted();
  if (!hasAnswered && failed[0] !== undefined) throw failures.get(failed[0]);
  for (const service of failed) watch.fail(service, failures.get(service));
}

function historyOf({ spec }: Transport): History {
  const history = histories.get(spec) ?? { tcpServers: new Map(), addresses: new Map() };
  histories.set(spec, history);
  return history;
}

async function serverOf(transport: Transport): Promise<DnsServer> {
  const [host = ''] = await transport.addresses();
  return new DnsServer(transport, host, historyOf(transport).tcpServers);
}

/** The targets of the lowest priority in which any target has an address. */
async function readService(transport: Transport, server: DnsServer, service: string): Promise<Instance[]> {
  const listing = await server.srvRecords(service);
  // The target `.`, whose name is empty, says that the service is not available.
  const records = listing.records.filter(({ name }) => name !== '').toSorted((a, b) => a.priority - b.priority);
  const history = historyOf(transport).addresses;
  const found = new Map<string, readonly string[]>();
  const lookUp = async (target: string): Promise<void> => {
    const subject = `The target ${JSON.stringify(target)} of ${JSON.stringify(service)}`;
    const addresses = await server.addressesOf(target, listing).catch((error: unknown) => {
      if (!(error instanceof RegistryError)) throw error;
      // Unlike a name that does not exist, a failed query says nothing about the target.
      const kept = history.get(service)?.get(target) ?? [];
      if (kept.length > 0) server.remarks.add(`${subject} keeps its last address, because ${error.message}.`);
      return kept;
    });
    found.set(target, addresses);
    if (addresses.length === 0) server.remarks.add(`${subject} has no address; ${remedy}.`);
  };
  for (const group of Map.groupBy(records, ({ priority }) => priority).values()) {
    await inBatches(new Set(group.map(({ name }) => name)), lookUp);
    if (found.values().every(({ length }) => length === 0)) continue;
    history.set(service, found);
    return group.flatMap((record) => instancesOf(service, record, found.get(record.name) ?? []));
  }
  history.delete(service);
  if (records.length === 0) return [];
  const problem = `${transport.authority} has no address for any target of ${JSON.stringify(service)}`;
  throw new RegistryError('BadResponse', `${problem}; ${remedy}`);
}

function instancesOf(service: string, { name, port, weight }: SrvRecord, addresses: readonly string[]): Instance[] {
  // An instance without an address is dropped and counted later.
  if (addresses.length === 0) return [{ id: name, address: '', port }];
  return addresses.map((address) => ({
    id: `${name}:${port}`,
    address,
    port,
    weight: (weight || leastWeight) / addresses.length,
    ...(/^_https\./i.test(service) && { scheme: 'https', host: name }),
  }));
}
