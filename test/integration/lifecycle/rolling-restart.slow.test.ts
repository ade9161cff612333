import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { Fleet, type Member } from '#test/support/gateway/fleet.ts';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import {
  calls,
  keptRequests,
  type RollingLoad,
  streams,
  tally,
  webSockets,
} from '#test/support/clients/rolling-clients.ts';
import { startRollingOrigin } from '#test/support/servers/rolling-origin.ts';
import { type BalancerMember, startTcpBalancer } from '#test/support/servers/tcp-balancer.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { inline } from '#test/support/fixtures/tls-manifests.ts';

// Two proxy processes run behind a load balancer. Each in turn is stopped with SIGTERM and restarted, while clients of
// every protocol keep sending. Requests get their responses, clients end their calls when notified, and WebSockets are
// closed with a Close frame.

const host = 'a.test';

describe('a rolling restart of two proxies', () => {
  it('fails nothing under mixed load that could be completed, and both proxies exit with 0', async () => {
    await using parts = new AsyncDisposableStack();
    const dir = mkdtempSync(path.join(tmpdir(), 'rolling-'));
    parts.defer(() => rmSync(dir, { recursive: true, force: true }));
    const origin = parts.use(await startRollingOrigin());
    const authority = testAuthority('rolling');
    const [plain, secure] = [await reservePort(2), await reservePort(2)];
    const fleet = parts.use(new Fleet({ dir, threads: 1, core: null, grace: '1s', deadline: '4s' }));
    const paths = [route('/', 'up')];
    const web = manifest(
      server('plain', plain, paths),
      server('secure', secure, paths, inline(authority.server(host))),
      proxying('up', origin.port),
    );
    writeFileSync(path.join(fleet.manifests, 'web.yaml'), web);
    await fleet.startOperator();
    const balancer = parts.use(await startTcpBalancer(['plain', 'secure']));
    const start = async (n: number): Promise<[Member, BalancerMember]> => {
      const proxy = await fleet.startProxy(n);
      const at = (n - 1) * portStep;
      const member = { adminPort: proxy.adminPort, ports: { plain: plain + at, secure: secure + at } };
      await balancer.add(member);
      return [proxy, member];
    };
    const pair = await Promise.all([start(1), start(2)]);

    const { plain: plainPort = 0, secure: securePort = 0 } = balancer.ports;
    const load: RollingLoad = {
      address: '127.0.0.1',
      plain: plainPort,
      secure: securePort,
      ca: authority.ca,
      host,
      over: false,
    };
    const kinds = { keptRequests, streams, calls, webSockets };
    const counts = { keptRequests: tally(), streams: tally(), calls: tally(), webSockets: tally() };
    const names = Object.keys(kinds) as (keyof typeof kinds)[];
    const running = names.flatMap((name) => [0, 1, 2, 3].map(() => kinds[name](load, counts[name])));

    for (const [index, [proxy, member]] of pair.entries()) {
      expect(await fleet.stop(proxy)).toBe(0);
      balancer.remove(member);
      await start(index + 1);
    }
    load.over = true;
    await Promise.all(running);

    expect(names.flatMap((name) => counts[name].failures).slice(0, 20)).toEqual([]);
    expect(balancer.refused()).toBe(0);
    for (const name of names) {
      expect([name, counts[name].done > 20 || name === 'calls']).toEqual([name, true]);
      // Clients had to reconnect for each of the two restarts.
      expect([name, counts[name].moved >= 2]).toEqual([name, true]);
    }
    expect(counts.calls.done).toBeGreaterThan(4);
  });
});
