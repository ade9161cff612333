// Renewals while the clock of the holder or of the operator is wrong. Time is simulated, and so is the operator.

import { createPublicKey } from 'node:crypto';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { issueWorkload, selfMadeCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { logTo } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import { IdentityKeeper } from './identity-keeper.ts';
import type { Signed } from './signing-client.ts';

const [minute, hour] = [60_000, 3_600_000];
const lifetimeMs = 24 * hour;
const root = selfMadeCertificate(Date.now());

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The errors are milliseconds by which a clock is ahead. */
function start(errors: { holder?: number; operator?: number }) {
  const origin = Date.now() - performance.now();
  const trueTime = (): number => origin + performance.now();
  const seen = { requests: 0, warnings: [] as string[], lapses: 0 };
  let operatorError = 0;
  const setClocks = ({ holder = 0, operator = 0 }): void => {
    operatorError = operator;
    vi.setSystemTime(trueTime() + holder);
  };
  setClocks(errors);
  const dates = new Map<string, { from: Date; to: Date }>();
  const sign = async (publicKey: string): Promise<Signed> => {
    seen.requests++;
    const now = trueTime() + operatorError;
    const validity = { from: new Date(now - hour), to: new Date(now + lifetimeMs) };
    const subject = { id: workloadId('shop', 'stock'), publicKey: createPublicKey(publicKey), validity };
    const certificate = issueWorkload(root, 'root', subject);
    dates.set(certificate, validity);
    return { type: 'signed', certificate, roots: root.certificate, operatorCa: '', validForMs: lifetimeMs };
  };
  let held: { from: Date; to: Date } | undefined;
  const keeper = new IdentityKeeper({
    operator: ['127.0.0.1:1'],
    tokenFile: 'token',
    caFile: '',
    ca: 'ca',
    member: { namespace: 'shop', name: 'stock' },
    stateDir: '',
    sign,
    log: { ...logTo(() => undefined), warn: (_, message) => void seen.warnings.push(message) },
    use: ({ certificate }) => (held = dates.get(certificate)),
  });
  let gauge = (): [object, number][] => [];
  keeper.register({ gauge: (_: object, read: typeof gauge) => (gauge = read), counter() {} } as unknown as Metrics);
  keeper.start();
  const isAcceptedByPeers = (): boolean => trueTime() >= Number(held?.from) && trueTime() <= Number(held?.to);
  return {
    seen,
    setClocks,
    isAcceptedByPeers,
    hoursLeftByMetric: () => Math.round(((gauge()[0]?.[1] ?? 0) * 1000 - trueTime()) / hour),
    /** Counts the minutes in which peers with a right clock would refuse the certificate. */
    async pass(ms: number): Promise<void> {
      for (let passed = 0; passed < ms; passed += minute) {
        await vi.advanceTimersByTimeAsync(minute);
        if (!isAcceptedByPeers()) seen.lapses++;
      }
    },
    [Symbol.asyncDispose]: () => keeper[Symbol.asyncDispose](),
  };
}

it.each([
  ['both clocks are right', {}],
  ["the holder's clock was ahead, and is corrected", { holder: 10 * hour }],
  ["the operator's clock was behind by less than the lifetime", { operator: -12 * hour }],
])('renews in time and warns of nothing if %s', async (_, errors) => {
  await using keeper = start(errors);
  await keeper.pass(minute);
  keeper.setClocks({});
  await keeper.pass(lifetimeMs + 2 * hour);
  expect(keeper.seen).toMatchObject({ warnings: [], lapses: 0 });
  expect(keeper.seen.requests).toBeLessThanOrEqual(3);
});

it.each([
  { operator: -30 * hour, hoursLeft: -6 },
  { operator: 30 * hour, hoursLeft: 54 },
])("recovers within minutes from an operator's clock that was off by $operator ms", async ({ operator, hoursLeft }) => {
  await using keeper = start({ operator });
  await keeper.pass(10 * minute);
  expect({ accepted: keeper.isAcceptedByPeers(), hoursLeft: keeper.hoursLeftByMetric() }).toEqual({
    accepted: false,
    hoursLeft,
  });
  keeper.setClocks({});
  await keeper.pass(3 * minute);
  expect({ accepted: keeper.isAcceptedByPeers(), hoursLeft: keeper.hoursLeftByMetric() }).toEqual({
    accepted: true,
    hoursLeft: 24,
  });
});

it.each([30 * hour, -30 * hour, lifetimeMs - 1000])(
  'has a certificate and does not flood the operator while its own clock is off by %i ms',
  async (holder) => {
    await using keeper = start({ holder });
    await keeper.pass(hour);
    expect(keeper.seen.lapses).toBe(0);
    expect(keeper.seen.requests).toBeLessThan(65);
    expect(keeper.seen.warnings.length).toBeLessThanOrEqual(1);
  },
);

it('keeps a certificate that works when the operator sends an expired one', async () => {
  await using keeper = start({});
  await keeper.pass(14 * hour);
  keeper.setClocks({ operator: -30 * hour });
  await keeper.pass(3.5 * hour);
  expect(keeper.seen).toMatchObject({ warnings: ['cannot get a mesh certificate; retrying'], lapses: 0 });
});
