// The part of ZooKeeper that its driver uses, for runs without Java. The same suite also runs against the real server.

import { createHash } from 'node:crypto';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import {
  frameOf,
  FrameSplitter,
  JuteReader,
  type Field,
} from '#operator/features/registries/drivers/zookeeper/jute.ts';
import { operations } from '#operator/features/registries/drivers/zookeeper/session.ts';
import { listen } from '#test/support/ports.ts';
import type { RegistryServer } from './registry-server.ts';
import { zookeeperAt } from './zookeeper-server.ts';

interface Client {
  readonly socket: Socket;
  /** `data PATH` or `children PATH`. */
  readonly watches: Set<string>;
  user: string;
}

interface Node {
  data: string;
  /** Who may read it. */
  reader: string;
  readonly children: Set<string>;
}

/** The error code, and the body. */
type Result = readonly [number, ...Field[]];

export async function startFakeZooKeeper(): Promise<RegistryServer> {
  const tree = new Tree();
  const server = createServer({ noDelay: true }, (socket) => tree.serve(socket));
  await listen(server);
  return zookeeperAt({
    port: (server.address() as AddressInfo).port,
    expireSessions() {
      for (const { socket } of [...tree.clients].slice(1)) socket.end(frameOf(-1, -1n, 0, -1, -112, ''));
      return Promise.resolve();
    },
    async [Symbol.asyncDispose]() {
      for (const { socket } of tree.clients) socket.destroy();
      await server[Symbol.asyncDispose]();
    },
  });
}

class Tree {
  readonly clients = new Set<Client>();
  private readonly nodes = new Map<string, Node>([['/', { data: '', reader: 'anyone', children: new Set() }]]);

  serve(socket: Socket): void {
    const client: Client = { socket, watches: new Set(), user: '' };
    const splitter = new FrameSplitter();
    socket.on('error', () => socket.destroy()).on('close', () => this.clients.delete(client));
    socket.on('data', (chunk: Buffer) => {
      for (const body of splitter.push(chunk).map((frame) => new JuteReader(frame))) {
        if (this.clients.has(client)) socket.write(frameOf(body.int(), 1n, ...this.answer(client, body.int(), body)));
        else socket.write(frameOf(0, 15_000, 1n, Buffer.alloc(16), false));
        this.clients.add(client);
      }
    });
  }

  private answer(client: Client, operation: number, body: JuteReader): Result {
    if (operation === 11 || operation === operations.sync) return [0];
    if (operation === 100) {
      const [, , login] = [body.int(), body.string(), body.string()];
      client.user = `${login.split(':')[0]}:${createHash('sha1').update(login).digest('base64')}`;
      return [0];
    }
    const path = body.string();
    const node = this.nodes.get(path);
    if (operation === operations.create) return node === undefined ? this.create(path, body.string()) : [-110];
    if (operation === operations.exists) client.watches.add(`data ${path}`);
    if (node === undefined) return [-101];
    if (node.reader !== 'anyone' && node.reader !== client.user) return [-102];
    if (operation === operations.getData || operation === operations.getChildren) {
      const isData = operation === operations.getData;
      client.watches.add(`${isData ? 'data' : 'children'} ${path}`);
      return isData ? [0, node.data] : [0, node.children.size, ...node.children];
    }
    if (operation === operations.delete) return node.children.size > 0 ? [-111] : this.delete(path);
    if (operation === operations.setData) {
      node.data = body.string();
      this.fire('data', path);
    }
    if (operation === 7) [, , , node.reader] = [body.int(), body.int(), body.string(), body.string()];
    return [0];
  }

  private create(path: string, data: string): Result {
    const [parent, name] = partsOf(path);
    if (this.nodes.get(parent)?.children.add(name) === undefined) return [-101];
    this.nodes.set(path, { data, reader: 'anyone', children: new Set() });
    this.fire('data', path);
    this.fire('children', parent);
    return [0, path];
  }

  private delete(path: string): Result {
    const [parent, name] = partsOf(path);
    this.nodes.delete(path);
    this.nodes.get(parent)?.children.delete(name);
    this.fire('data', path);
    this.fire('children', path);
    this.fire('children', parent);
    return [0];
  }

  private fire(kind: string, path: string): void {
    for (const { socket, watches } of this.clients) {
      if (watches.delete(`${kind} ${path}`)) socket.write(frameOf(-1, -1n, 0, 3, 3, path));
    }
  }
}

function partsOf(path: string): readonly [parent: string, name: string] {
  const slash = path.lastIndexOf('/');
  return [path.slice(0, slash) || '/', path.slice(slash + 1)];
}
