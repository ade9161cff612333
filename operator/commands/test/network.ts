// Cuts a process off from the network for the rest of its life. It replaces Node's own functions, so that it also holds
// for libraries and for users' filters. Call it before other modules are loaded: the bundle reads Node's exports only once.

import type { LookupOptions } from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { isIP, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { asError } from '#proxy/common/primitives/errors.ts';
import { isMapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';

export const loopback = '127.0.0.1';

/** Returns the port on loopback that replaces `host:port`, or 0 to refuse the connection. */
type Redirect = (server: string) => Promise<number>;

const connect = Reflect.get(Socket.prototype, 'connect') as (this: Socket, options: object) => Socket;

export class Network {
  redirect: Redirect = () => Promise.resolve(0);
  private readonly addresses = new Map([['localhost', loopback]]);
  private readonly names = new Map<string, string>();

  /** Makes up an address for a host, or for `host:port`. */
  addressOf(name: string): string {
    if (isIP(name) !== 0) return name;
    return this.addresses.getOrInsertComputed(name.toLowerCase(), () => {
      const { size } = this.addresses;
      const address = `127.${100 + (size >> 16)}.${(size >> 8) & 255}.${size & 255}`;
      this.names.set(address, name.toLowerCase());
      return address;
    });
  }

  /** `host:port`, with the name in place of a made-up address. */
  serverAt(host: string, port: number): string {
    const address = this.addressOf(host);
    const name = this.names.get(address);
    return name?.includes(':') === true ? name : joinHostPort(name ?? address, port);
  }
}

export function isolate(): Network {
  const network = new Network();
  // Calls must reach the stand-ins of their servers, not that of a company's HTTP proxy.
  for (const name of Object.keys(process.env)) if (/^https?_proxy$/i.test(name)) delete process.env[name];
  replaceTcp(network);
  replaceDns(network);
  Object.assign(process.getBuiltinModule('node:dgram').Socket.prototype, { send: refuse, connect: refuse });
  const tls = process.getBuiltinModule('node:tls');
  const secure = tls.connect as (...values: unknown[]) => unknown;
  // Skip verification, because stand-ins have no certificate from the CAs that the objects trust.
  const trusting = (value: unknown) => (isMapping(value) ? { ...value, rejectUnauthorized: false } : value);
  Object.assign(tls, { connect: (...values: unknown[]) => secure(...values.map(trusting)) });
  syncBuiltinESMExports();
  return network;
}

/** For the runner of functions, which asks its parent at this port where to connect. */
export function isolateChild(port: number): void {
  isolate().redirect = async (server) => Number(await text(connectDirectly(port).end(server)));
}

export function connectDirectly(port: number): Socket {
  return connect.call(new Socket(), { host: loopback, port });
}

function replaceTcp(network: Network): void {
  Object.assign(Socket.prototype, {
    connect(this: Socket, ...given: unknown[]): Socket {
      // `net.connect` passes its arguments as one array.
      const values = given.flat();
      const [first, second] = values;
      const options = isMapping(first) ? first : { port: first, host: second };
      const done = values.at(-1);
      if (typeof done === 'function') this.once('connect', done as () => void);
      const wantedPort = textOf(mappingOf(options)['path']) === '' ? Number(options['port']) : 0;
      const server = network.serverAt(textOf(options['host']) || loopback, wantedPort);
      (wantedPort > 0 ? network.redirect(server) : Promise.resolve(0))
        .then((port) => {
          if (port === 0) throw Object.assign(new Error(`connect ECONNREFUSED ${server}`), { code: 'ECONNREFUSED' });
          return this.destroyed || connect.call(this, { host: loopback, port });
        })
        .catch((error: unknown) => this.destroy(asError(error)));
      // Node buffers writes while `connecting` is set.
      return Object.assign(this, { connecting: true });
    },
  });
}

function replaceDns(network: Network): void {
  const dns = process.getBuiltinModule('node:dns');
  for (const holder of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype]) {
    for (const name of Object.getOwnPropertyNames(holder))
      if (/^(resolve|reverse|lookupService)/.test(name)) Object.assign(holder, { [name]: refuse });
  }
  const find = (name: string) => ({ address: network.addressOf(name), family: isIP(name) || 4 });
  Object.assign(dns.promises, {
    lookup: (name: string, options?: LookupOptions) => Promise.resolve(options?.all ? [find(name)] : find(name)),
  });
  Object.assign(dns, {
    lookup(name: string, ...rest: unknown[]) {
      const found = find(name);
      const result = mappingOf(rest[0])['all'] === true ? [[found]] : [found.address, found.family];
      process.nextTick(rest.at(-1) as (...values: unknown[]) => void, null, ...result);
    },
  });
}

function refuse(): never {
  throw new Error('`easegress test` sends no DNS queries or other UDP packets');
}
