// An upstream for forward proxies: each request goes to the server that its authority names. Each such server gets its
// own upstream on first use, so these requests get the same connection handling, limits and address checks as all
// others. CONNECT gets a TCP connection.

import { isIP } from 'node:net';
import { lookupAddresses } from '#proxy/common/process/dns/lookup.ts';
import { evictOldest } from '#proxy/common/primitives/collections.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort, serverOf } from '#proxy/common/primitives/net/address.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { connect } from './connections/connect.ts';
import { FailureTally, type ServerFailures } from './health/failure-tally.ts';
import { TcpTunnel } from './tcp-tunnel.ts';
import type { Forwarder, ForwarderSettings, UpstreamCall, UpstreamCallbacks, UpstreamRequest } from './upstream.ts';
import type { UpstreamDeps, UpstreamQueues } from './deps.ts';
import { createUpstream, type UpstreamInstance } from './upstream-instance.ts';

/** Upstreams beyond this number are closed, least recently used first. Requests in progress still complete. */
const maxServers = 1000;
/** How long the addresses of a name are used. */
const freshMs = 10_000;
/** Maximum concurrent lookups. Clients choose the names. */
const maxLookups = 100;

interface Names {
  readonly addresses: readonly string[];
  readonly until: number;
}

export class ForwardingUpstream implements Forwarder {
  readonly name: string;
  readonly title: string;
  private readonly settings: ForwarderSettings & { readonly outside: boolean };
  private readonly deps: UpstreamDeps & { readonly shared: UpstreamQueues };
  private readonly servers = new Map<string, UpstreamInstance>();
  private readonly names = new Map<string, Names>();
  private readonly lookups = new Map<string, Promise<readonly string[]>>();
  /** Clients choose these servers, so their failures are not reported. They only show that a name may have moved. */
  private readonly failures: FailureTally;

  constructor(name: string, settings: ForwardingUpstream['settings'], deps: ForwardingUpstream['deps']) {
    this.name = name;
    this.title = settings.title;
    this.settings = settings;
    this.failures = new FailureTally(deps, (failures) => this.recheck(failures));
    this.deps = { ...deps, shared: { ...deps.shared, failures: this.failures } };
  }

  send(request: UpstreamRequest, callbacks: UpstreamCallbacks): UpstreamCall {
    const call = new ForwardedCall(request.authority);
    const { host, port } = serverOf(request.authority, request.method === 'CONNECT' ? 443 : 80);
    const go = (addresses: readonly string[]): void => {
      if (call.cancelled) return;
      if (request.method === 'CONNECT') call.inner = this.connect(request, callbacks, { addresses, port });
      else call.inner = this.serverAt(host, port, addresses).send(request, callbacks);
    };
    const known = isIP(host) === 0 ? this.known(host) : [host];
    if (known !== null) go(known);
    else {
      const fail = (error: ProxyError): void => {
        if (call.cancelled) return;
        call.cancelled = true;
        callbacks.error(error);
      };
      const { timeout } = this.settings;
      const late = (): void => fail(new ProxyError('UpstreamTimeout', `${host} was not resolved within ${timeout} ms`));
      const stopTimer = timeout > 0 ? this.deps.timer(timeout, late) : undefined;
      this.resolve(host)
        .finally(stopTimer)
        .then(go, (error: unknown) => {
          const reason = messageOf(error);
          fail(new ProxyError('ConnectFailed', `${host} cannot be resolved: ${reason}`, { cause: error }));
        });
    }
    return call;
  }

  dispose(): void {
    for (const server of this.servers.values()) server.dispose();
    this.servers.clear();
    this.failures.dispose();
  }

  /** The names of unreachable addresses may have moved, so the next request for such a name resolves it again. */
  private recheck(failures: readonly ServerFailures[]): void {
    const unreachable = new Set(
      failures.map(({ endpoint, isUnreachable }) => isUnreachable && serverOf(endpoint, 0).host),
    );
    for (const [host, { addresses }] of this.names)
      if (addresses.some((address) => unreachable.has(address))) this.names.set(host, { addresses, until: -Infinity });
  }

  private known(host: string): readonly string[] | null {
    const found = this.names.get(host);
    return found === undefined || found.until < this.deps.now() ? null : found.addresses;
  }

  private resolve(host: string): Promise<readonly string[]> {
    const under = this.lookups.get(host);
    if (under !== undefined) return under;
    if (this.lookups.size >= maxLookups) return Promise.reject(new Error('too many names are being resolved'));
    const looking = lookupAddresses(host, this.names.get(host)?.addresses)
      .then((addresses) => {
        this.names.set(host, { addresses, until: this.deps.now() + freshMs });
        evictOldest(this.names, maxServers);
        return addresses;
      })
      .finally(() => this.lookups.delete(host));
    this.lookups.set(host, looking);
    return looking;
  }

  private serverAt(host: string, port: number, addresses: readonly string[]): UpstreamInstance {
    const key = `${host}:${port}`;
    const { outside, ...settings } = this.settings;
    const server =
      this.servers.get(key) ??
      createUpstream(
        this.name,
        {
          ...settings,
          servers: [
            {
              scheme: 'http',
              host,
              port,
              path: '',
              weight: -1,
              keepHost: true,
              tags: [],
              ...(outside ? { outside } : {}),
            },
          ],
          endpoints: null,
          balancer: 'roundRobin',
          setUpstreamHost: false,
          tls: { verify: true, ca: '', certificate: '', key: '' },
        },
        this.deps,
      );
    // Move it to the end, as the most recently used.
    this.servers.delete(key);
    this.servers.set(key, server);
    if (isIP(host) === 0) server.setResolved({ [host]: addresses });
    for (const [oldest, unused] of this.servers) {
      if (this.servers.size <= maxServers) break;
      this.servers.delete(oldest);
      unused.dispose();
    }
    return server;
  }

  private connect(
    request: UpstreamRequest,
    callbacks: UpstreamCallbacks,
    to: { readonly addresses: readonly string[]; readonly port: number },
  ): Pick<UpstreamCall, 'cancel'> {
    const { outside } = this.settings;
    let stop = (): void => {};
    const attempt = (index: number): void => {
      const address = to.addresses[index] ?? '';
      stop = connect(
        { address, port: to.port, tls: null, protocol: 'http1', outside },
        null,
        this.deps.shared.connect,
        {
          connected: (socket) => new TcpTunnel(socket, request.tunnel).open(callbacks),
          failed: (error) => {
            this.failures.failed(this.name, joinHostPort(address, to.port), error);
            if (index + 1 < to.addresses.length) attempt(index + 1);
            else callbacks.error(error);
          },
        },
      );
    };
    attempt(0);
    return { cancel: () => stop() };
  }
}

class ForwardedCall implements UpstreamCall {
  readonly endpoint: string;
  inner: Pick<UpstreamCall, 'cancel'> | null = null;
  cancelled = false;

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  cancel(cause: ProxyError): void {
    this.cancelled = true;
    this.inner?.cancel(cause);
  }
}
