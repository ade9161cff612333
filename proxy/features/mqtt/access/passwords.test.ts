import { afterEach, describe, expect, it, vi } from 'vitest';
import { readPasswordFile } from '#proxy/common/contract/mosquitto-files.ts';
import { passwordLine } from '#test/support/clients/mqtt-access.ts';
import { longWaitMs, maxWaitingChecks, PasswordQueue } from './passwords.ts';

const fileOf = (password: string) => readPasswordFile(passwordLine('ada', password)).users;
const users = fileOf('a');
const ada = { username: 'ada', password: Buffer.from('a') };
const present = { closed: false };

afterEach(() => void vi.useRealTimers());

describe('the queue for password checks', () => {
  it.each([
    ['in their order while the wait is short', 0, 'abcd'],
    ['the newest first once the wait is long', longWaitMs + 1, 'adcb'],
  ])('checks clients %s', async (_, waitMs, expected) => {
    vi.useFakeTimers({ toFake: ['performance'] });
    const queue = new PasswordQueue(() => users);
    let order = '';
    const checks = Array.from('abcd', (name) => queue.check(ada, present).then(() => (order += name)));
    vi.advanceTimersByTime(waitMs);
    await Promise.all(checks);
    expect(order).toBe(expected);
  });

  it('hashes nothing for clients that have left, and gives their places to others', async () => {
    let hashes = 0;
    const queue = new PasswordQueue(() => (hashes++, users));
    const impatient = { closed: false };
    const left = Array.from({ length: maxWaitingChecks + 1 }, () => queue.check(ada, impatient));
    const surplus = queue.check(ada, present);
    impatient.closed = true;
    const patient = queue.check(ada, present);
    expect({ surplus: await surplus, patient: await patient }).toEqual({ surplus: 'busy', patient: users.get('ada') });
    // The first hash had already begun.
    expect({ hashes, last: await left.at(-1) }).toEqual({ hashes: 2, last: 'hasLeft' });
  });

  it('gives a broker with cheap hashes as much time as one with a long queue of costly hashes', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    const queueOf = (costMs: number) => new PasswordQueue(() => (vi.advanceTimersByTime(costMs), users));
    const [costly, cheap] = [queueOf(50), queueOf(1)];
    let order = '';
    const checks = (queue: PasswordQueue, name: string) =>
      Array.from({ length: 20 }, () => queue.check(ada, present).then(() => (order += name)));
    await Promise.all([...checks(costly, 'X'), ...checks(cheap, '.')]);
    expect(order).toMatch(/^X{1,2}\.{20}X+$/);
  });

  it('uses the file that is current when the turn comes', async () => {
    let current = users;
    const queue = new PasswordQueue(() => current);
    const [, second] = [queue.check(ada, present), queue.check(ada, present)];
    current = fileOf('a');
    expect(await second).toBe(current.get('ada'));
  });
});
