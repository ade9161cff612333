// A hundred proxies on one replica: real sockets, TLS and the real client of the push stream, with a table in place of
// a data plane. Measures the time from the API server's response to a change until the last proxy has applied it.

import { readFile } from 'node:fs/promises';
import type { LiveChange, UnitChange } from '#proxy/common/contract/messages.ts';
import { operatorName } from '#proxy/common/contract/messages.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import type { UnitSink } from '#proxy/runtime/sources/source.ts';
import { StreamSource } from '#proxy/runtime/sources/stream.ts';
import { pushAudience, release } from '#test/support/kubernetes/cluster-fleet.ts';
import { until } from '#test/support/gateway/fleet.ts';
import { Gateway, type Bench } from './gateway.ts';
import { atMost, type Figure } from '../figures.ts';

export async function fanOut(bench: Bench): Promise<Figure[]> {
  const { world, short } = bench;
  await world.grow(1000);
  const sessions = short ? 20 : 100;
  await using stack = new AsyncDisposableStack();
  const gateway = stack.use(await Gateway.create(bench));
  const { cluster } = gateway;
  await cluster.startOperator(1);
  const seen = new Seen();
  for (let n = 0; n < sessions; n++) {
    const pod = `session-${n}`;
    const account = `${release}-proxy`;
    await cluster.tokens.pod(pod, account);
    const token = await cluster.tokens.token({ account, pod, audience: pushAudience });
    const source = new StreamSource({
      addresses: [`${cluster.addresses[0] ?? ''}:${cluster.ports[0] ?? 0}`],
      serverName: operatorName,
      readCa: () => readFile(cluster.caFile, 'utf8'),
      readToken: () => Promise.resolve(token),
      self: { name: pod, build: 'bench', unitKinds: Object.keys(unitKinds), filterKinds: [] },
      log: { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} },
    });
    stack.use(source);
    await source.start(seen.sink());
  }
  await until('all sessions have the view', () => seen.filled === sessions, 120);
  const delays: number[] = [];
  for (let n = 0; n < (short ? 10 : 50); n++) {
    const app = world.plain(n >> 1);
    const all = seen.next(`/${app.name}/`);
    await world.lead(app, n % 2 === 0 ? 'other' : 'own');
    const began = performance.now();
    await all;
    delays.push(performance.now() - began);
  }
  return [atMost(`a change reaches all of ${sessions} proxies, at worst`, 500, Math.max(...delays), ' ms')];
}

/** The tables of all sessions, and which of them have seen the awaited change. */
class Seen {
  filled = 0;
  private sinks = 0;
  private wanted = '';
  private missing = 0;
  private resolve: () => void = () => undefined;

  /** Resolves when every session has applied a change to a rule whose name contains `part`. */
  next(part: string): Promise<void> {
    this.wanted = part;
    this.missing = this.sinks;
    return new Promise((resolve) => (this.resolve = resolve));
  }

  sink(): UnitSink {
    this.sinks++;
    const entries: Record<string, string> = {};
    let version = '';
    const take = ({ upserts, removes }: LiveChange): void => {
      for (const name of removes) delete entries[name];
      for (const unit of upserts) entries[unit.name] = unit.hash;
    };
    return {
      onVerdict: null,
      apply: (change: UnitChange) => {
        if (version === '') this.filled++;
        take(change);
        version = change.version;
        if (change.upserts.some(({ kind, name }) => kind === 'rule' && name.includes(this.wanted))) this.saw();
        return Promise.resolve({ version, rejected: [] });
      },
      live: take,
      tickets: () => undefined,
      table: () => ({ version, entries }),
    };
  }

  private saw(): void {
    if (--this.missing === 0) this.resolve();
  }
}
