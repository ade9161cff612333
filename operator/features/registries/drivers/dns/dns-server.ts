// The queries of one poll to one DNS server.
//
// SRV records are asked for over TCP, because Consul puts three random records into a datagram and does not mark it as
// truncated. UDP is only used while the server has never listed the service over TCP, so that a passing failure of TCP
// cannot replace a whole list with a part of it.

import { Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { exchangeOverTcp, readSrvResponse, srvQuery, type SrvResponse } from '#proxy/common/process/dns/messages.ts';
import { timeoutSignal } from '#proxy/common/process/timers.ts';

type Listing = Omit<SrvResponse, 'code'>;

/** By the response code, with the names that Node's resolver uses. */
const errorNames: Readonly<Record<number, string>> = { 1: 'EFORMERR', 2: 'ESERVFAIL', 4: 'ENOTIMP', 5: 'EREFUSED' };
const nameError = 3;
/** A message has at most 65,535 bytes. Consul stops adding records shortly before that, and does not say so. */
const fullMessageBytes = 65_000;

export class DnsServer {
  /** What the owner of the registry should know about this poll, in sentences for its status. */
  readonly remarks = new Set<string>();
  private readonly transport: Transport;
  private readonly host: string;
  private readonly address: string;
  private readonly tcpServers: Map<string, Set<string>>;
  /** Behind a firewall that drops TCP, only the first services of a poll wait for the timeout. */
  private hasTcpFailed = false;

  /** `tcpServers` has, by service, the address and port of each server that has ever listed it over TCP. */
  constructor(transport: Transport, host: string, tcpServers: Map<string, Set<string>>) {
    this.transport = transport;
    this.host = host;
    this.address = joinHostPort(host, transport.endpoint.port);
    this.tcpServers = tcpServers;
  }

  /** There are no records if the name does not exist, which is how Consul reports a service without instances. */
  async srvRecords(service: string): Promise<Listing> {
    const name = domainToASCII(service).replace(/\.$/, '');
    if (name.length > 253 || name.split('.').some(({ length }) => length === 0 || length > 63)) {
      throw this.queryFailure(service, 'EBADNAME');
    }
    const tcpServers = this.tcpServers.getOrInsertComputed(service, () => new Set());
    const hasTcpWorked = tcpServers.has(this.address);
    const response = await this.askOverTcp(name, hasTcpWorked);
    if (response?.code === 0 || response?.code === nameError) {
      tcpServers.add(this.address);
      return response;
    }
    // A forwarder passes the query on over TCP, and responds with an error if the next server only takes UDP.
    if (response === null || !hasTcpWorked) {
      const records = await this.askOverUdp(name, (resolver) => resolver.resolveSrv(name));
      this.remarks.add('The DNS server only responds over UDP, so pools may lack servers; allow TCP to its port.');
      return { records, addresses: new Map() };
    }
    throw this.queryFailure(name, errorNames[response.code] ?? `code ${response.code}`);
  }

  /** The addresses of one IP family, preferably IPv4, so that no target counts twice. */
  async addressesOf(target: string, listing: Listing): Promise<readonly string[]> {
    if (isIP(target) !== 0) return [target];
    // Consul repeats an address for each instance on it. A resolver only adds what it has cached, which may be IPv6 alone.
    const added = new Set(listing.addresses.get(target)?.filter((address) => isIP(address) === 4));
    if (added.size > 0) return [...added];
    const found = await this.askOverUdp(target, (resolver) => resolver.resolve4(target));
    return found.length > 0 ? found : this.askOverUdp(target, (resolver) => resolver.resolve6(target));
  }

  /** Null if UDP may be used instead. */
  private async askOverTcp(name: string, hasTcpWorked: boolean): Promise<SrvResponse | null> {
    const { authority, endpoint, signal, timeoutMs } = this.transport;
    if (this.hasTcpFailed && !hasTcpWorked) return null;
    const timeout = timeoutSignal(hasTcpWorked ? timeoutMs : Math.ceil(timeoutMs / 3));
    try {
      const server = { host: this.host, port: endpoint.port };
      const message = await exchangeOverTcp(server, srvQuery(name), AbortSignal.any([signal, timeout]));
      const response = readSrvResponse(message);
      if (message.length > fullMessageBytes) {
        this.remarks.add(`The records of "${name}" fill a DNS message, so some may be missing; use another \`type\`.`);
      }
      return response;
    } catch (error) {
      signal.throwIfAborted();
      this.hasTcpFailed = true;
      if (!hasTcpWorked) return null;
      const reason = timeout.aborted ? 'ETIMEOUT' : codeOf(error) || messageOf(error);
      throw new RegistryError('Unreachable', `the DNS server ${authority} does not answer over TCP (${reason})`);
    }
  }

  private async askOverUdp<T>(name: string, query: (resolver: Resolver) => Promise<T[]>): Promise<T[]> {
    const { authority, signal, timeoutMs } = this.transport;
    signal.throwIfAborted();
    // The second try waits twice as long as the first.
    const resolver = new Resolver({ timeout: Math.ceil(timeoutMs / 3), tries: 2 });
    resolver.setServers([this.address]);
    const cancel = (): void => resolver.cancel();
    signal.addEventListener('abort', cancel);
    try {
      return await query(resolver);
    } catch (error) {
      signal.throwIfAborted();
      const code = codeOf(error);
      if (code === 'ENOTFOUND' || code === 'ENODATA') return [];
      if (code !== 'ETIMEOUT' && code !== 'ECONNREFUSED') throw this.queryFailure(name, code);
      throw new RegistryError('Unreachable', `the DNS server ${authority} does not answer (${code})`);
    } finally {
      signal.removeEventListener('abort', cancel);
    }
  }

  private queryFailure(name: string, code: string): RegistryError {
    const failed = `the query for ${JSON.stringify(name)} at ${this.transport.authority} failed (${code})`;
    return new RegistryError('BadResponse', `${failed}; check the name, and that this server knows the domain`);
  }
}
