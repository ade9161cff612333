// A real etcd for the contract suite.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import type { Protection, RegistryServer } from './registry-server.ts';

export interface EtcdServer extends RegistryServer {
  write(key: string, value: string): Promise<void>;
}

interface Result {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly { readonly value: string }[];
  readonly token?: string;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const rangeOf = (service: string): object => ({
  key: base64(`/services/${service}/`),
  range_end: base64(`/services/${service}0`),
});

export async function startEtcd(): Promise<EtcdServer> {
  const script = path.join(import.meta.dirname, '../../../../hack/install/test-servers/etcd.sh');
  const command = execFileSync('bash', [script], { encoding: 'utf8' }).trim();
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-'));
  const port = await reservePort();
  const [url, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${await reservePort()}`];
  const flags = [
    [`--data-dir=${folder}/data`, '--bcrypt-cost=4', '--heartbeat-interval=20', '--election-timeout=200'],
    [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--initial-cluster=default=${peer}`],
    [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
  ];
  const program = new Program('etcd', command, flags.flat(), folder);
  const api = new EtcdApi(url);
  while ((await api.call('kv/range', rangeOf('any')).catch(() => null)) === null)
    await program.check().then(() => sleep(30));
  const write = async (key: string, value: string): Promise<void> => {
    await api.call('kv/put', { key: base64(key), value: base64(value) });
  };
  const remove = async (service: string, id: string): Promise<void> => {
    await api.call('kv/deleterange', { key: base64(`/services/${service}/${id}`) });
  };
  return {
    ports: [port],
    spec: (route) => ({ type: 'etcd', endpoints: [`127.0.0.1:${route.portOf(port)}`] }),
    write,
    put: (service, { id, routable, ...place }) =>
      routable === false
        ? remove(service, id)
        : write(`/services/${service}/${id}`, JSON.stringify({ serviceName: service, instanceID: id, ...place })),
    remove,
    async list(service) {
      const { kvs = [] } = await api.call('kv/range', rangeOf(service));
      const values = kvs.map(
        ({ value }) => JSON.parse(Buffer.from(value, 'base64').toString()) as { address: string; port: number },
      );
      return values.map((value) => `${value.address}:${value.port}`);
    },
    async breakHistory() {
      const { header } = await api.call('kv/put', { key: base64('other') });
      await api.call('kv/compaction', { revision: header.revision });
    },
    forget: async (service) => {
      await api.call('kv/deleterange', rangeOf(service));
    },
    protect: () => api.protect(),
    async [Symbol.asyncDispose]() {
      await program[Symbol.asyncDispose]();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

class EtcdApi {
  private readonly url: string;
  private headers: Record<string, string> = {};

  constructor(url: string) {
    this.url = url;
  }

  async call(method: string, body: object): Promise<Result> {
    const response = await fetch(`${this.url}/v3/${method}`, {
      method: 'POST',
      headers: this.headers,
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`etcd: ${method}: ${await response.text()}`);
    return (await response.json()) as Result;
  }

  async protect(): Promise<Protection> {
    const root = { name: 'root', password: 'right-secret' };
    const login = async (): Promise<void> => {
      this.headers = {};
      this.headers = { authorization: (await this.call('auth/authenticate', root)).token ?? '' };
    };
    await this.call('auth/user/add', root);
    await this.call('auth/user/grant', { user: 'root', role: 'root' });
    await this.call('auth/enable', {});
    await login();
    return {
      right: { username: 'root', password: root.password },
      wrong: { username: 'root', password: 'wrong-secret' },
      expireTokens: () => this.call('auth/user/changepw', root).then(login),
      [Symbol.asyncDispose]: async () => {
        await this.call('auth/disable', {});
        this.headers = {};
        await this.call('auth/user/delete', { name: 'root' });
      },
    };
  }
}
