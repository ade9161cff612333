import { describe, expect, it, vi } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { OperatorAddresses } from './operator-addresses.ts';

const pods: Record<string, readonly string[]> = {
  'operator.test': ['10.0.0.1', '10.0.0.2', 'fd00::3'],
  '10.9.9.9': ['10.9.9.9'],
};

const dns: { down: boolean | 'silent' } = { down: false };

function addresses(names: readonly string[], random = Math.random): OperatorAddresses {
  const resolve = (host: string): Promise<readonly string[]> => {
    const found = pods[host];
    if (dns.down === 'silent') return new Promise(() => undefined);
    if (dns.down) return Promise.reject(Object.assign(new Error('try again'), { code: 'EAI_AGAIN' }));
    const none = Object.assign(new Error('no such name'), { code: 'ENOTFOUND' });
    return found === undefined ? Promise.reject(none) : Promise.resolve(found);
  };
  return new OperatorAddresses({ addresses: names, random, resolve, log: logTo(() => {}) });
}

async function take(from: OperatorAddresses, count: number): Promise<string[]> {
  const taken: string[] = [];
  for (let n = 0; n < count; n++) taken.push(await from.next());
  return taken;
}

describe('the operators that a proxy tries', () => {
  it('are all addresses behind a name, each tried once per round', async () => {
    const round = await take(addresses(['operator.test:9443', '10.9.9.9:1']), 8);
    const all = ['10.0.0.1:9443', '10.0.0.2:9443', '10.9.9.9:1', '[fd00::3]:9443'];
    expect([round.slice(0, 4).toSorted(), round.slice(4).toSorted()]).toEqual([all, all]);
    expect(round[4]).not.toBe(round[3]);
  });

  it('come in a different order for each proxy', async () => {
    const first = new Set<string>();
    for (let proxy = 0; proxy < 60; proxy++) first.add(await addresses(['operator.test:9443']).next());
    expect(first.size).toBe(3);
  });

  it('are resolved again in each round', async () => {
    const from = addresses(['operator.test:9443']);
    await take(from, 3);
    const before = pods['operator.test'] ?? [];
    pods['operator.test'] = ['10.0.0.7'];
    expect(await take(from, 2)).toEqual(['10.0.0.7:9443', '10.0.0.7:9443']);
    pods['operator.test'] = before;
  });

  it('stay the same while DNS does not answer, and are dropped when DNS says that there are none', async () => {
    const from = addresses(['operator.test:9443']);
    const round = await take(from, 3);
    dns.down = true;
    expect((await take(from, 3)).toSorted()).toEqual(round.toSorted());
    dns.down = false;
    const before = pods['operator.test'] ?? [];
    delete pods['operator.test'];
    expect(await take(from, 1)).toEqual(['operator.test:9443']);
    pods['operator.test'] = before;
  });

  it('stay the same while DNS is slow, which can last a minute for a name in a cluster', async () => {
    const from = addresses(['operator.test:9443']);
    const round = await take(from, 3);
    dns.down = 'silent';
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const next = take(from, 3);
    await vi.advanceTimersByTimeAsync(2_000);
    vi.useRealTimers();
    expect((await next).toSorted()).toEqual(round.toSorted());
    dns.down = false;
  });

  it('fall back to the name itself when it has no address', async () => {
    expect(await take(addresses(['nowhere.test:9443']), 2)).toEqual(['nowhere.test:9443', 'nowhere.test:9443']);
  });
});
