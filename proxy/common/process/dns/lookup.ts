// Resolves host names so that a silent DNS server only delays its own names. Node runs at most two calls of getaddrinfo at
// a time, cannot cancel them, and waits for them before it exits. On Linux we therefore send the queries ourselves, with
// Node's asynchronous resolver and the system's search rules.
//
// getaddrinfo is still needed for sources other than DNS, and to order mixed IPv4 and IPv6 addresses. It is only called
// when it is unlikely to hang: after DNS has answered promptly for the name, or for a name in /etc/hosts.

import { createSocket } from 'node:dgram';
import type { LookupAddress } from 'node:dns';
import { lookup, Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { resultWithin } from '../clock.ts';
import { codeOf } from '../../primitives/errors.ts';
import { LookupError, sameSet } from '../../primitives/net/resolver.ts';
import { readOptionalFile } from '../optional-file.ts';
import { readResolverConfig, type ResolverConfig } from './resolver-config.ts';

export interface NameService {
  readonly config: ResolverConfig;
  readonly dns: Record<'resolve4' | 'resolve6', (name: string) => Promise<string[]>>;
  readonly system: (name: string) => Promise<LookupAddress[]>;
  readonly hasRoute: (to: LookupAddress) => Promise<boolean>;
}

export interface Resolved {
  /** Never empty. */
  readonly addresses: readonly LookupAddress[];
  /** Further addresses, which this machine cannot reach. */
  readonly withoutRoute?: readonly string[];
  /** The name with the search domain under which DNS has found it. */
  readonly fullName: string;
}

/**
 * `nxdomain`: the name does not exist. `absent`: it has no such record. `failed`: the server reported an error or is
 * unreachable. `silent`: a timeout.
 */
type Failure = 'nxdomain' | 'absent' | 'failed' | 'silent';
type Answer = LookupAddress[] | Failure;

interface Found extends Resolved {
  /** The family whose query has failed, while the other one was answered. */
  readonly failedFamily?: 4 | 6 | undefined;
}

/** getaddrinfo only gets names for which DNS has answered within this time. */
const promptMs = 1000;
/** How long to wait for the AAAA answer after the A answer has arrived. Some firewalls drop AAAA queries. */
const ipv6WaitMs = 2000;
const configMs = 1000;
const discardPort = 9;

let current: { readonly service: NameService; readonly until: number } | null = null;

/**
 * Rejects with the codes of `dns.lookup`. If the query for one family fails, the `previous` addresses of that family
 * stand in, unless the other family shows that the name has moved. Of a name with both families, addresses to which
 * this machine has no route are left out.
 */
export async function resolveName(
  name: string,
  previous: readonly string[] = [],
  service?: NameService,
): Promise<Resolved> {
  if (isIP(name) !== 0) return { addresses: [withFamily(name)], fullName: name };
  const asksDns = service !== undefined || process.platform === 'linux';
  service ??= nameService();
  const isLocal = name === 'localhost' || service.config.isInHosts(name.toLowerCase());
  const { addresses, fullName, failedFamily }: Found =
    asksDns && !isLocal ? await find(name, service) : { addresses: await service.system(name), fullName: name };
  const kept = previous.map(withFamily).filter(({ family }) => family === failedFamily);
  const former = previous.filter((address) => isIP(address) !== failedFamily);
  const all = kept.length === 0 || (await hasMoved(former, addresses, service)) ? addresses : [...addresses, ...kept];
  const routes = hasBothFamilies(all) ? await Promise.all(all.map(service.hasRoute)) : [];
  if (!routes.includes(true)) return { addresses: all, fullName };
  const withoutRoute = all.filter((_, index) => !routes[index]).map(({ address }) => address);
  return { addresses: all.filter((_, index) => routes[index]), withoutRoute, fullName };
}

export async function lookupAddresses(name: string, previous?: readonly string[]): Promise<string[]> {
  return (await resolveName(name, previous)).addresses.map(({ address }) => address);
}

/**
 * Whether the family that DNS has answered has other addresses than before. Addresses without a route do not count,
 * because `former` leaves them out too.
 */
async function hasMoved(
  former: readonly string[],
  found: readonly LookupAddress[],
  service: NameService,
): Promise<boolean> {
  const routes = await Promise.all(found.map(service.hasRoute));
  const reachable = found.filter((_, index) => routes[index]).map(({ address }) => address);
  return reachable.length > 0 && !sameSet(former, reachable);
}

async function find(name: string, service: NameService): Promise<Found> {
  const { config, system } = service;
  const startedAt = performance.now();
  const found = await search(name, service);
  const isPrompt = found !== 'silent' && performance.now() - startedAt < promptMs;
  if (typeof found === 'string') {
    const fail = (code: string): never => {
      throw new LookupError(name, code, !hasFailed(found) && code === 'ENOTFOUND');
    };
    if (!isPrompt) fail(hasFailed(found) ? 'EAI_AGAIN' : 'ENOTFOUND');
    return { addresses: await system(name).catch((error: unknown) => fail(codeOf(error))), fullName: name };
  }
  if (!isPrompt || found.failedFamily !== undefined || (config.isPlain && !hasBothFamilies(found.addresses)))
    return found;
  // getaddrinfo sends the queries again, and does not tell if one of them fails.
  const ordered = await system(name).catch(() => found.addresses);
  if (hasBothFamilies(ordered) || !hasBothFamilies(found.addresses)) return { ...found, addresses: ordered };
  return config.isPlain ? found : { ...found, addresses: ordered, failedFamily: ordered[0]?.family === 4 ? 6 : 4 };
}

function withFamily(address: string): LookupAddress {
  return { address, family: isIP(address) };
}

function hasBothFamilies(addresses: readonly LookupAddress[]): boolean {
  return addresses.some(({ family }) => family !== addresses[0]?.family);
}

function systemLookup(name: string): Promise<LookupAddress[]> {
  return lookup(name, { all: true });
}

/** Connecting a UDP socket makes the kernel choose a route, and sends nothing. getaddrinfo sorts by the same test. */
async function hasRoute({ address, family }: LookupAddress): Promise<boolean> {
  await using socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  try {
    socket.connect(discardPort, address);
    await once(socket, 'connect');
    return true;
  } catch (error) {
    // Other errors, such as a lack of descriptors, say nothing about the address.
    return !['ENETUNREACH', 'EHOSTUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'].includes(codeOf(error));
  }
}

/** Rereads the configuration after `configMs`, because the files can change and a Resolver reads them only once. */
export function nameService(): NameService {
  if (current !== null && performance.now() < current.until) return current.service;
  // The C library lets these variables override the file.
  const { LOCALDOMAIN: domains, RES_OPTIONS: options = '' } = process.env;
  const overrides = `\noptions ${options}\n${domains === undefined ? '' : `search ${domains}`}`;
  // Like the C library, this uses the defaults for a file that cannot be read.
  const config = readResolverConfig({
    resolvConf: readOptionalFile('/etc/resolv.conf') + overrides,
    hosts: readOptionalFile('/etc/hosts'),
    nsswitch: readOptionalFile('/etc/nsswitch.conf'),
    hostname: hostname(),
  });
  // The Resolver shortens its timeout to 250 ms for a fast server, and doubles it with each try.
  const service = { config, dns: new Resolver({ timeout: 2000, tries: 6 }), system: systemLookup, hasRoute };
  current = { service, until: performance.now() + configMs };
  return service;
}

/**
 * Tries the name with each search domain. After a timeout, the remaining domains are skipped, because the same short
 * name may belong to a different host there.
 */
async function search(name: string, service: NameService): Promise<Found | Failure> {
  const { search: domains, ndots } = service.config;
  const qualified = name.endsWith('.') ? [] : domains.map((domain) => `${name}.${domain}`);
  let outcome: Failure = 'nxdomain';
  let skipsDomains = false;
  for (const candidate of name.split('.').length > ndots ? [name, ...qualified] : [...qualified, name]) {
    if (skipsDomains && candidate !== name) continue;
    const answer = await queryFamilies(candidate, service);
    if (typeof answer !== 'string') return answer;
    if (answer === 'silent' && candidate !== name) skipsDomains = true;
    outcome = worse(outcome, answer);
  }
  return outcome;
}

async function queryFamilies(name: string, { dns, config }: NameService): Promise<Found | Failure> {
  const ask = (version: 4 | 6): Promise<Answer> => within(config.timeoutMs, query(name, version, dns));
  const [asking4, asking6] = [ask(4), ask(6)];
  const ipv4 = await asking4;
  const ipv6 = await (ipv4 === 'absent' || hasFailed(ipv4) ? asking6 : within(ipv6WaitMs, asking6));
  // NXDOMAIN covers all record types (RFC 8020), so a dropped AAAA query must not end the search.
  if (typeof ipv4 === 'string' && typeof ipv6 === 'string') return ipv4 === 'nxdomain' ? ipv4 : worse(ipv4, ipv6);
  const addresses = [ipv4, ipv6].flatMap((answer) => (typeof answer === 'string' ? [] : answer));
  return { addresses, fullName: name, failedFamily: hasFailed(ipv4) ? 4 : hasFailed(ipv6) ? 6 : undefined };
}

async function query(name: string, family: 4 | 6, dns: NameService['dns']): Promise<Answer> {
  try {
    const addresses = await dns[`resolve${family}`](name);
    return addresses.length === 0 ? 'absent' : addresses.map((address) => ({ address, family }));
  } catch (error) {
    const code = codeOf(error);
    if (code === 'ENOTFOUND') return 'nxdomain';
    if (code === 'ENODATA') return 'absent';
    return code === 'ETIMEOUT' ? 'silent' : 'failed';
  }
}

function hasFailed(answer: Answer): boolean {
  return answer === 'failed' || answer === 'silent';
}

/** The failure that says less about the name. */
function worse(...failures: Failure[]): Failure {
  return (['silent', 'failed', 'absent'] as const).find((failure) => failures.includes(failure)) ?? 'nxdomain';
}

async function within(ms: number, answer: Promise<Answer>): Promise<Answer> {
  return (await resultWithin(ms, answer)) ?? 'silent';
}
