// Polls the SRV records (RFC 2782) of each service at a DNS server. The same server resolves their targets, because names
// such as `node1.node.consul` are unknown to the system's resolver.

import { Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import { type Driver, type Instance, noAnnouncer, type Watch } from '#operator/features/registries/discovery/driver.ts';
import { inBatches } from '#operator/features/registries/discovery/metadata.ts';
import { poll } from '#operator/features/registries/discovery/poll.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';

/** Beside other weights, RFC 2782 gives a target with the weight 0 "a very small chance of being selected". */
const leastWeight = 0.01;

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
  // Sorted, so that the status names the same failure in each round.
  const failed = [...failures.keys()].toSorted();
  if (!hasAnswered && failed[0] !== undefined) throw failures.get(failed[0]);
  for (const service of failed) watch.fail(service, failures.get(service));
}

async function serverOf(transport: Transport): Promise<string> {
  const [address = ''] = await transport.addresses();
  return joinHostPort(address, transport.endpoint.port);
}

async function readService(transport: Transport, server: string, service: string): Promise<Instance[]> {
  const ask = <T>(name: string, query: (resolver: Resolver) => Promise<T[]>) =>
    recordsOf(transport, server, name, query);
  // The target `.` says that the service is not available. Node gives it an empty name.
  const records = (await ask(service, (resolver) => resolver.resolveSrv(service))).filter(({ name }) => name !== '');
  const lowest = Math.min(...records.map(({ priority }) => priority));
  const isSecure = /^_https\./i.test(service);
  const targets = records.filter(({ priority }) => priority === lowest);
  const found = await inBatches(targets, async ({ name, port, weight }): Promise<Instance[]> => {
    let addresses = isIP(name) === 0 ? await ask(name, (resolver) => resolver.resolve4(name)) : [name];
    if (addresses.length === 0) addresses = await ask(name, (resolver) => resolver.resolve6(name));
    // An instance without an address is dropped and reported later.
    if (addresses.length === 0) return [{ id: name, address: '', port }];
    return addresses.map((address) => ({
      id: `${name}:${port}`,
      address,
      port,
      weight: (weight || leastWeight) / addresses.length,
      ...(isSecure && { scheme: 'https', host: name }),
    }));
  });
  const instances = found.flat();
  if (instances.length === 0 || instances.some(({ address }) => address !== '')) return instances;
  throw new RegistryError(
    'BadResponse',
    `${transport.authority} has no address for any target of ${JSON.stringify(service)}`,
  );
}

/** None if the name does not exist, which is how Consul reports a service without instances. */
async function recordsOf<T>(
  { authority, signal, timeoutMs }: Transport,
  server: string,
  name: string,
  query: (resolver: Resolver) => Promise<T[]>,
): Promise<T[]> {
  signal.throwIfAborted();
  // The second try waits twice as long as the first.
  const resolver = new Resolver({ timeout: Math.ceil(timeoutMs / 3), tries: 2 });
  resolver.setServers([server]);
  const cancel = (): void => resolver.cancel();
  signal.addEventListener('abort', cancel);
  try {
    return await query(resolver);
  } catch (error) {
    signal.throwIfAborted();
    const code = codeOf(error);
    if (code === 'ENOTFOUND' || code === 'ENODATA') return [];
    if (code === 'ETIMEOUT' || code === 'ECONNREFUSED') {
      throw new RegistryError('Unreachable', `the DNS server ${authority} does not answer (${code})`);
    }
    const remedy = 'check `serviceName`, and that this server knows the domain';
    throw new RegistryError(
      'BadResponse',
      `the query for ${JSON.stringify(name)} at ${authority} failed (${code}); ${remedy}`,
    );
  } finally {
    signal.removeEventListener('abort', cancel);
  }
}
