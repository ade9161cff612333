// The client with real Valkey servers. Its clock only moves when a test lets it read INFO again.

import { once } from 'node:events';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { allowAll, clusterConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import type { RedisServer } from '#proxy/common/primitives/schema/redis.ts';
import { runLater } from '#proxy/common/process/clock.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { reservePort } from '#test/support/ports.ts';
import {
  announce,
  infoOf,
  isPrimary,
  primaryName,
  startCluster,
  startReplicated,
  startSentinel,
  untilReplicated,
} from '#test/support/servers/valkey-groups.ts';
import { startValkey, valkeyIsMissing, type ValkeyServer } from '#test/support/servers/valkey-server.ts';
import { until } from '#test/support/until.ts';
import { RedisClient } from './client.ts';
import type { Policy, Redis } from './connection.ts';
import { WAIT_MS } from './replicas.ts';

const missing = valkeyIsMissing();
const suite = describe.skipIf(missing !== '');
const key = '{shop/launch}:state';
const sentinel = { name: primaryName };

function clientOf(server: RedisServer, policy: Policy = new Outbound(allowAll), onPause = () => {}) {
  let now = 0;
  let connection: Promise<Redis> | undefined;
  // Lookups get more time on a busy machine. The pause for an absent replica keeps its length.
  const timer = (ms: number, run: () => void) =>
    ms === WAIT_MS ? (onPause(), runLater(ms, run)) : runLater(ms * 20, run);
  const client = new RedisClient(server, { policy, key, timer, now: () => now });
  onTestFinished(() => void client.close());
  return Object.assign(client, {
    pass: (ms: number) => void (now += ms),
    /** Counts up in a script, as both features do. Returns the count, or the message of the failure. */
    async write(): Promise<unknown> {
      try {
        const redis = await (connection ??= client.connect());
        const digest = String(await redis.script('LOAD', `return redis.call('INCR', KEYS[1])`));
        const count = await redis.evalsha(digest, 1, key);
        await client.confirm(redis);
        return count;
      } catch (error) {
        return client.close(error).message;
      }
    },
  });
}

async function waitsAt(server: ValkeyServer): Promise<number> {
  return Number(/cmdstat_wait:calls=(\d+)/.exec(await infoOf(server, 'commandstats'))?.[1] ?? 0);
}

suite(`finding the primary${missing}`, () => {
  it('asks the sentinels, with their own login, that of the servers, or none', async () => {
    await using stack = new AsyncDisposableStack();
    const primary = stack.use(await startValkey(['--requirepass', 'of-data']));
    const through = async (lines: string[], login = {}) => {
      const { address } = await startSentinel(stack, primary, lines);
      return clientOf({ address, password: 'of-data', sentinel: { ...sentinel, ...login } }).write();
    };
    expect(await through([])).toBe(1);
    expect(await through(['requirepass of-data'])).toBe(2);
    expect(await through(['requirepass own'], { password: 'own' })).toBe(3);
    const ada = { username: 'ada', password: 'hers' };
    const account = 'user ada on >hers +sentinel|get-master-addr-by-name';
    expect(await through(['requirepass own', `${account} +sentinel|replicas`], ada)).toBe(4);
    expect(await through(['requirepass own', account], ada)).toContain('sentinel|replicas');
    expect(await through(['requirepass own'])).toContain('set `sentinel.password`');
  });

  it('needs only one sentinel of a list or of a DNS name', async () => {
    await using stack = new AsyncDisposableStack();
    const primary = stack.use(await startValkey());
    const start = () => startSentinel(stack, primary);
    const [dead, hanging, healthy] = [await start(), await start(), await start()];
    await dead.kill();
    hanging.signal('SIGSTOP');
    const address = `${dead.address},${hanging.address}, ${healthy.address}`;
    expect(await clientOf({ address, sentinel }).write()).toBe(1);
    const others = { address: `${dead.address},${healthy.address}`, sentinel: { name: 'other' } };
    expect(await clientOf(others).write()).toContain('correct `sentinel.name`');

    const hosts = ['127.0.0.2', '127.0.0.3', '127.0.0.1'];
    for (const host of hosts.slice(0, 2)) {
      const mute = createServer((socket) => socket.on('error', () => {}).resume()).listen(healthy.port, host);
      stack.defer(() => void mute.close());
      await once(mute, 'listening');
    }
    const found = hosts.map((host) => ({ address: host, family: 4 }));
    const policy: Policy = { checkHost() {}, lookup: (_name, _options, done) => done(null, found) };
    expect(await clientOf({ address: `sentinels.test:${healthy.port}`, sentinel }, policy).write()).toBe(2);
  });

  it('names the field to correct if the server is of another kind', async () => {
    await using stack = new AsyncDisposableStack();
    const { primary, replicas } = await startReplicated(stack, 1);
    const { address } = await startSentinel(stack, primary);
    const locked = stack.use(await startValkey(['--requirepass', 'canary']));
    const cases: [RedisServer, string][] = [
      [{ address: locked.address }, 'set `password`'],
      [{ address: locked.address, password: 'wrong' }, 'check `username` and `password`, or write `sentinel`'],
      [{ address }, 'write `sentinel: { name: NAME }`'],
      [{ address, database: 1 }, 'write `sentinel: { name: NAME }`'],
      [{ address, cluster: true }, 'write `sentinel: { name: NAME }`'],
      [{ address, sentinel: { name: 'other' } }, 'no primary named "other"; correct `sentinel.name`'],
      [{ address: primary.address, sentinel }, 'is not a sentinel'],
      [{ address: primary.address, cluster: true }, 'remove `cluster`'],
      [{ address: primary.address, database: 99 }, 'refuses `database: 99`'],
      [{ address: replicas[0]?.address ?? '' }, 'is a replica'],
    ];
    for (const [server, remedy] of cases) expect(await clientOf(server).write()).toContain(remedy);
    expect(await primary.command('INFO', 'keyspace')).not.toContain('db0');
  });

  it('asks any node of a cluster for the shard of its key, and writes nothing if the database is refused', async () => {
    await using stack = new AsyncDisposableStack();
    const { own, other } = await (await startCluster(stack, { shards: 2, replicas: 0 })).locate(key);
    const { address } = other.primary;
    expect(await clientOf({ address }).write()).toContain('write `cluster: true`');
    expect(await clientOf({ address, cluster: true, database: 1 }).write()).toContain('refuses `database: 1`');
    expect(await clientOf({ address, cluster: true }).write()).toBe(1);
    expect(await own.primary.command('GET', key)).toBe('1');
    // The node that happens to have the data works without the field.
    const lucky = clientOf({ address: own.primary.address });
    expect([await lucky.write(), lucky.replication?.reason]).toEqual([2, expect.stringContaining('`cluster: true`')]);
    // Behind a load balancer, nodes announce only their ports.
    await other.primary.command('CONFIG', 'SET', 'cluster-preferred-endpoint-type', 'unknown-endpoint');
    expect(await clientOf({ address, cluster: true }).write()).toBe(3);
  });

  it('applies the connect policy to an announced address', async () => {
    await using stack = new AsyncDisposableStack();
    const primary = stack.use(await startValkey(['--bind', '127.0.0.1', '127.0.0.2']));
    const { address } = await startSentinel(stack, { ...primary, host: '127.0.0.2' });
    const allowing = (network: string) =>
      clientOf({ address, sentinel }, new Outbound(clusterConnectPolicy([network])));
    expect(await allowing('127.0.0.1').write()).toContain('127.0.0.2 is a forbidden address');
    expect(await allowing('127.0.0.0/8').write()).toBe(1);
  });

  it('shows a client certificate, and accepts a certificate for the written name or the announced address', async () => {
    using folder = mkdtempDisposableSync(path.join(tmpdir(), 'valkey-tls-'));
    await using stack = new AsyncDisposableStack();
    const authority = testAuthority('store');
    const start = async (name: string, lines?: string[]) => {
      const [port, pair] = [await reservePort(), authority.server(name)];
      const [file, ca] = [path.join(folder.path, `${port}.pem`), path.join(folder.path, 'ca.pem')];
      writeFileSync(file, `${pair.certificate}\n${pair.key}`);
      writeFileSync(ca, authority.ca);
      const files = ['--tls-cert-file', file, '--tls-key-file', file, '--tls-ca-cert-file', ca];
      stack.use(await startValkey(['--tls-port', `${port}`, ...files], lines));
      return port;
    };
    const tls = { tls: true, ca: authority.ca, ...authority.client('gateway') };
    const through = async (name: string) => {
      const port = await start('localhost', [`sentinel monitor ${primaryName} 127.0.0.1 ${await start(name)} 2`]);
      return clientOf({ address: `localhost:${port}`, sentinel, ...tls }).write();
    };
    expect([await through('localhost'), await through('127.0.0.1')]).toEqual([1, 1]);
    expect(await through('other.test')).toContain('not for 127.0.0.1, but for DNS:other.test');
    const address = `localhost:${await start('localhost')}`;
    for (const more of [{}, { sentinel }])
      expect(await clientOf({ address, ...more }).write()).toContain('set `tls: true`');
    expect(await clientOf({ address, tls: true, ca: authority.ca }).write()).toContain('set `certificate` and `key`');
    expect(await clientOf({ address, ...tls, ...testAuthority('other').client('gateway') }).write()).toContain(
      '`certificate`',
    );
  });

  it('prints nothing about a password that the server does not need', async () => {
    await using valkey = await startValkey();
    using warn = vi.spyOn(console, 'warn');
    expect(await clientOf({ address: valkey.address, password: 'canary' }).write()).toBe(1);
    expect(warn).not.toHaveBeenCalled();
  });
});

suite(`waiting for replicas${missing}`, () => {
  it('sends no WAIT to a server without replicas, and begins when one keeps up', async () => {
    await using primary = await startValkey();
    const client = clientOf({ address: primary.address });
    expect([await client.write(), await waitsAt(primary), client.replication]).toEqual([1, 0, undefined]);
    await using replica = await startValkey(['--replicaof', '127.0.0.1', `${primary.port}`]);
    await untilReplicated(primary, 1);
    client.pass(2000);
    expect([await client.write(), await replica.command('GET', key), client.replication]).toEqual([2, '2', undefined]);
    expect(await waitsAt(primary)).toBeGreaterThan(0);
  });

  it('waits for all replicas, but only once for one that hangs, until it has caught up', async () => {
    await using stack = new AsyncDisposableStack();
    const { primary, replicas } = await startReplicated(stack, 2);
    const client = clientOf({ address: (await startSentinel(stack, primary)).address, sentinel });
    await client.write();
    replicas[1]?.signal('SIGSTOP');
    expect(await client.write()).toBe(2);
    expect(client.replication).toMatchObject({ state: 'missing a replica', degraded: true });
    // A reading that counted the replica again would send two: a probe, and the one that pauses.
    for (let reading = 0; reading < 3; reading++) {
      const before = await waitsAt(primary);
      client.pass(2000);
      await client.write();
      expect([(await waitsAt(primary)) - before, client.replication?.reason]).toEqual([
        1,
        expect.stringContaining('1 of 2'),
      ]);
    }
    replicas[1]?.signal('SIGCONT');
    await expect.poll(async () => (client.pass(2000), await client.write(), client.replication)).toBeUndefined();
  });

  it('confirms nothing if the silent replica has become the primary', async () => {
    await using stack = new AsyncDisposableStack();
    const {
      primary,
      replicas: [replica = primary],
    } = await startReplicated(stack, 1);
    const watcher = await startSentinel(stack, primary);
    const client = clientOf({ address: watcher.address, sentinel });
    await client.write();
    await replica.command('REPLICAOF', 'NO', 'ONE');
    await announce(watcher, replica);
    expect(await client.write()).toContain(`has been replaced with ${replica.address}`);
  });

  it('confirms nothing at a primary that was replaced while the client connected', async () => {
    await using stack = new AsyncDisposableStack();
    const [primary, next] = [stack.use(await startValkey()), stack.use(await startValkey())];
    const watcher = await startSentinel(stack, primary);
    const client = clientOf({ address: watcher.address, sentinel });
    await client.connect();
    await announce(watcher, next);
    expect(await client.write()).toContain(`has been replaced with ${next.address}`);
  });

  it.each([1, 2])('confirms nothing if it connects while one of %i replicas is promoted', async (count) => {
    await using stack = new AsyncDisposableStack();
    const { primary, replicas } = await startReplicated(stack, count);
    const watcher = await startSentinel(stack, primary);
    const failOver = () => watcher.command('SENTINEL', 'FAILOVER', primaryName).catch(String);
    await expect.poll(() => infoOf(watcher, 'sentinel')).toContain(`slaves=${count}`);
    await expect.poll(failOver).toBe('OK');
    await until('a replica is promoted', async () => (await Promise.all(replicas.map(isPrimary))).includes(true));
    const client = clientOf({ address: watcher.address, sentinel });
    const outcome = await client.write();
    // On a busy machine, the sentinel may already name the new primary.
    expect(outcome).toEqual(client.primary === primary.address ? expect.stringContaining('has been replaced') : 1);
  });

  it('pauses once for an absent replica, unless the sentinels know that it is down', async () => {
    await using stack = new AsyncDisposableStack();
    const { primary, replicas } = await startReplicated(stack, 1);
    const watcher = await startSentinel(stack, primary);
    const listed = async () => String(await watcher.command('SENTINEL', 'REPLICAS', primaryName));
    const pausesOfNewClient = async () => {
      let pauses = 0;
      const client = clientOf({ address: watcher.address, sentinel }, undefined, () => (pauses += 1));
      expect([await client.write(), await client.write()]).toEqual([expect.any(Number), expect.any(Number)]);
      return pauses;
    };
    await expect.poll(listed).toContain('flags,slave,');
    expect(await pausesOfNewClient()).toBe(0);
    // With a password that the primary refuses, the replica keeps running but cannot connect.
    await replicas[0]?.command('CONFIG', 'SET', 'masterauth', 'wrong', 'masteruser', 'nobody');
    await primary.command('CLIENT', 'KILL', 'TYPE', 'replica');
    expect(await pausesOfNewClient()).toBe(1);
    await replicas[0]?.kill();
    await expect.poll(listed).toContain('s_down');
    expect(await pausesOfNewClient()).toBe(0);
  });

  it('stays with a primary without replicas until the sentinels name another', async () => {
    await using stack = new AsyncDisposableStack();
    const [primary, next] = [stack.use(await startValkey()), stack.use(await startValkey())];
    const watcher = await startSentinel(stack, primary);
    const client = clientOf({ address: watcher.address, sentinel });
    await client.write();
    await watcher.kill();
    client.pass(2000);
    expect(await client.write()).toBe(2);
    await watcher.start();
    await announce(watcher, next);
    await expect.poll(() => (client.pass(2000), client.write())).toContain('has been replaced');
  });

  it('confirms nothing if the primary becomes a replica while it waits', async () => {
    await using stack = new AsyncDisposableStack();
    const {
      primary,
      replicas: [replica = primary],
    } = await startReplicated(stack, 1);
    const client = clientOf({ address: primary.address });
    const redis = await client.connect();
    await client.confirm(redis);
    await redis.incr(key);
    await primary.command('REPLICAOF', '127.0.0.1', replica.port);
    await expect(client.confirm(redis)).rejects.toThrow('replica');
  });

  it('writes nothing to a primary that lacks the replicas which it requires', async () => {
    await using primary = await startValkey(['--min-replicas-to-write', '1']);
    expect(await clientOf({ address: primary.address }).write()).toContain('NOREPLICAS');
  });

  it('works with an account that may not run INFO or WAIT, and says so', async () => {
    await using stack = new AsyncDisposableStack();
    const { primary } = await startReplicated(stack, 1);
    const reasonWith = async (...rights: string[]) => {
      await primary.command('ACL', 'SETUSER', 'ada', 'reset', 'on', '>hers', '~*', '+@all', '-@dangerous', ...rights);
      const client = clientOf({ address: primary.address, username: 'ada', password: 'hers' });
      expect(await client.write()).toBeTypeOf('number');
      return client.replication?.reason;
    };
    expect(await reasonWith()).toContain('refuses INFO');
    expect(await reasonWith('+info', '-wait')).toContain('refuses WAIT');
    expect(await reasonWith('+info')).toBeUndefined();
  });
});
