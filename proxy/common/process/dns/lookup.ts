// Resolves host names so that a silent DNS server only delays its own names. Node runs at most two calls of getaddrinfo at
// a time, cannot cancel them, and waits for them before it exits. On Linux we therefore send the queries ourselves, with
// Node's asynchronous resolver and the system's search rules.
//
// getaddrinfo is still needed for sources other than DNS, and to order mixed IPv4 and IPv6 addresses. It is only called
// when it is unlikely to hang: after DNS has answered promptly for the name, or for a name in /etc/hosts.

import type { LookupAddress, LookupOptions } from 'node:dns';
import { lookup, Resolver } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { hostname } from 'node:os';
import { codeOf } from '../../primitives/errors.ts';
import { readOptionalFile } from '../optional-file.ts';
import { readResolverConfig, type ResolverConfig } from './resolver-config.ts';

export interface NameService {
  readonly config: ResolverConfig;
  readonly dns: Record<'resolve4' | 'resolve6', (name: string) => Promise<string[]>>;
  readonly system: (name: string, options: LookupOptions) => Promise<LookupAddress[]>;
}

/**
 * `nxdomain`: the name does not exist. `absent`: it has no such record. `failed`: the server reported an error or is
 * unreachable. `silent`: a timeout.
 */
type Answer = LookupAddress[] | 'nxdomain' | 'absent' | 'failed' | 'silent';

/** getaddrinfo only gets names for which DNS has answered within this time. */
const promptMs = 1000;
/** How long to wait for the AAAA answer after the A answer has arrived. Some firewalls drop AAAA queries. */
const ipv6WaitMs = 2000;
const configMs = 1000;

let current: { readonly service: NameService; readonly until: number } | null = null;

/** Like `dns.lookup` with `all`. It rejects with the same codes, and never returns an empty list. */
export async function lookupAll(
  name: string,
  options: LookupOptions = {},
  service?: NameService,
): Promise<LookupAddress[]> {
  if (isIP(name) !== 0) return [{ address: name, family: isIP(name) }];
  if (service === undefined && process.platform !== 'linux') return systemLookup(name, options);
  service ??= nameService();
  const { config, system } = service;
  if (name === 'localhost' || config.isInHosts(name.toLowerCase())) return system(name, options);
  const startedAt = performance.now();
  const answer = await search(name, options, service);
  const isFound = typeof answer !== 'string';
  const isFinal = isFound && config.isPlain && answer[0]?.family === answer.at(-1)?.family;
  if (!isFinal && answer !== 'silent' && performance.now() - startedAt < promptMs) return system(name, options);
  if (isFound) return answer;
  const code = answer === 'absent' ? 'ENOTFOUND' : 'EAI_AGAIN';
  throw Object.assign(new Error(`getaddrinfo ${code} ${name}`), { code, hostname: name });
}

export async function lookupAddresses(name: string): Promise<string[]> {
  return (await lookupAll(name)).map(({ address }) => address);
}

/** The `lookup` option of `net.connect`. `select` returns the addresses to use, and throws if there are none. */
export function socketLookup(select = (found: LookupAddress[], _name: string) => found): LookupFunction {
  return (name, options, done) => {
    lookupAll(name, options)
      .then((found) => select(found, name))
      .then(
        (found) => (options.all === true ? done(null, found) : done(null, found[0]?.address ?? '', found[0]?.family)),
        (error: NodeJS.ErrnoException) => done(error, '', 0),
      );
  };
}

function systemLookup(name: string, options: LookupOptions): Promise<LookupAddress[]> {
  return lookup(name, { ...options, all: true });
}

/** Rereads the configuration after `configMs`, because the files can change and a Resolver reads them only once. */
function nameService(): NameService {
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
  const service = { config, dns: new Resolver({ timeout: 2000, tries: 6 }), system: systemLookup };
  current = { service, until: performance.now() + configMs };
  return service;
}

/**
 * Tries the name with each search domain. After a timeout, the remaining domains are skipped, because the same short
 * name may belong to a different host there.
 */
async function search(name: string, options: LookupOptions, service: NameService): Promise<Answer> {
  const { search: domains, ndots } = service.config;
  const qualified = name.endsWith('.') ? [] : domains.map((domain) => `${name}.${domain}`);
  let outcome: Answer = 'absent';
  let skipsDomains = false;
  for (const candidate of name.split('.').length > ndots ? [name, ...qualified] : [...qualified, name]) {
    if (skipsDomains && candidate !== name) continue;
    const answer = await queryFamilies(candidate, options, service);
    if (typeof answer !== 'string') return answer;
    if (answer === 'silent' && candidate !== name) skipsDomains = true;
    outcome = combined(outcome, answer);
  }
  return outcome;
}

async function queryFamilies(name: string, { family }: LookupOptions, { dns, config }: NameService): Promise<Answer> {
  const ask = (version: 4 | 6): Promise<Answer> => within(config.timeoutMs, query(name, version, dns));
  if (family === 4 || family === 6) return ask(family);
  const [asking4, asking6] = [ask(4), ask(6)];
  const ipv4 = await asking4;
  // NXDOMAIN covers all record types (RFC 8020), so a dropped AAAA query must not end the search.
  if (ipv4 === 'nxdomain') return within(ipv6WaitMs, asking6).then((ipv6) => (ipv6 === 'silent' ? ipv4 : ipv6));
  return combined(ipv4, await (typeof ipv4 === 'string' ? asking6 : within(ipv6WaitMs, asking6)));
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

/** All addresses, or else the worse failure. */
function combined(...answers: Answer[]): Answer {
  const addresses = answers.flatMap((answer) => (typeof answer === 'string' ? [] : answer));
  if (addresses.length > 0) return addresses;
  return (['silent', 'failed'] as const).find((failure) => answers.includes(failure)) ?? 'absent';
}

function within(ms: number, answer: Promise<Answer>): Promise<Answer> {
  const late = Promise.withResolvers<Answer>();
  const timer = setTimeout(late.resolve, ms, 'silent');
  return Promise.race([answer, late.promise]).finally(() => clearTimeout(timer));
}
