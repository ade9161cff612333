import { describe, expect, it } from 'vitest';
import { breakerState } from './breaker-state.ts';
import { type BreakerPolicy, breakerWords, CircuitBreaker, notPermitted } from './circuit-breaker.ts';

const defaults: BreakerPolicy = {
  window: 'calls',
  size: 100,
  minimum: 100,
  failureRate: 50,
  slowRate: 100,
  slowMs: 60_000,
  openMs: 60_000,
  trials: 10,
  trialMs: 0,
  codes: [],
};

/**
 * A breaker and a sequence of calls: S succeeds and E fails. Each call lasts `ms` and starts a second after the
 * previous one.
 */
class Circuit {
  now = 1_000_000;
  readonly breaker: CircuitBreaker;
  readonly words: Int32Array;
  private readonly policy: BreakerPolicy;

  constructor(policy: Partial<BreakerPolicy>) {
    this.policy = { ...defaults, ...policy };
    this.words = new Int32Array(new SharedArrayBuffer(breakerWords(this.policy) * 4));
    this.breaker = new CircuitBreaker(this.policy, { words: this.words });
  }

  /** The same breaker as another thread sees it. */
  other(): CircuitBreaker {
    return new CircuitBreaker(this.policy, { words: this.words });
  }

  run(calls: string, ms = 0): string {
    for (const call of calls) {
      this.now += 1000;
      const permit = this.breaker.acquire(this.now);
      if (permit === notPermitted) return 'refused';
      this.breaker.record(permit, { failed: call === 'E', ms }, this.now);
    }
    return this.breaker.state;
  }

  acquire(count: number): string {
    return Array.from({ length: count }, () => (this.breaker.acquire(this.now) === notPermitted ? 'F' : 'T')).join('');
  }
}

describe('a closed circuit', () => {
  it.each(['calls', 'seconds'] as const)('opens when failures in the last %s reach the threshold', (window) => {
    const circuit = new Circuit({ window, size: 20, minimum: 5 });
    expect(circuit.run('SSSEE')).toBe('closed');
    expect(circuit.run('E')).toBe('open');
  });

  it('opens for slow calls, whether they fail or not', () => {
    const circuit = new Circuit({ size: 20, minimum: 5, failureRate: 100, slowMs: 4000, slowRate: 50 });
    const calls: [string, number][] = [
      ['E', 5000],
      ['S', 5000],
      ['E', 100],
      ['S', 100],
      ['S', 5000],
    ];
    expect(calls.map(([call, ms]) => circuit.run(call, ms))).toEqual(['closed', 'closed', 'closed', 'closed', 'open']);
  });

  it('stays closed with fewer calls than the minimum, which is at most the window', () => {
    expect(new Circuit({}).run('E'.repeat(99))).toBe('closed');
    expect(new Circuit({ size: 5 }).run('EEEE')).toBe('closed');
    expect(new Circuit({ size: 5 }).run('EEEEE')).toBe('open');
  });

  it('forgets calls that have left the window', () => {
    const calls = new Circuit({ size: 40, minimum: 40 });
    expect(calls.run('E'.repeat(19) + 'S'.repeat(40) + 'E'.repeat(19))).toBe('closed');
    expect(calls.run('E')).toBe('open');
    const seconds = new Circuit({ window: 'seconds', size: 5, minimum: 3 });
    expect(seconds.run('EE')).toBe('closed');
    seconds.now += 10_000;
    expect(seconds.run('E')).toBe('closed');
  });
});

describe('an open circuit', () => {
  const opened = (policy: Partial<BreakerPolicy> = {}): Circuit => {
    const circuit = new Circuit({ size: 2, openMs: 5000, trials: 4, ...policy });
    expect(circuit.run('EE')).toBe('open');
    return circuit;
  };

  it('admits no calls until its time is up, then a limited number of trial calls', () => {
    const circuit = opened();
    circuit.now += 3000;
    expect(circuit.acquire(1)).toBe('F');
    circuit.now += 3000;
    expect(circuit.acquire(5)).toBe('TTTTF');
    expect(circuit.breaker.state).toBe('halfOpen');
  });

  it.each([
    ['SSSE', 'closed'],
    ['SSEE', 'open'],
  ])('follows the trial calls %s by being %s', (calls, state) => {
    const circuit = opened();
    circuit.now += 5000;
    expect(circuit.run(calls)).toBe(state);
    if (state === 'closed') expect(circuit.run('E')).toBe('closed');
  });

  it('stays open longer after each failed trial, up to the maximum, until it has closed', () => {
    const circuit = opened({ maxOpenMs: 10_000 });
    const waits = ['EEEE', 'EEEE', 'SSSSEE'].map((calls) => {
      circuit.now += circuit.breaker.openFor(circuit.now) - 1;
      expect([circuit.acquire(1), circuit.run(calls)]).toEqual(['F', 'open']);
      return circuit.breaker.openFor(circuit.now);
    });
    expect(waits).toEqual([7500, 10_000, 5000]);
  });

  it('reports why it is open, and for how long', () => {
    const circuit = opened({ slowMs: 100 });
    const state = () => breakerState(circuit.other(), circuit.now);
    expect(state()).toMatchObject({ state: 'open', forMs: 5000, reason: '2 of 2 calls failed (threshold 50%)' });
    circuit.now += 5000;
    expect(state()?.state).toBe('half-open');
    circuit.run('SSSS', 100);
    expect(state()?.reason).toBe('4 of 4 trial calls took 100 ms or more (threshold 100%)');
    circuit.now += 5000;
    circuit.run('SSSS');
    expect(state()).toBeNull();
  });

  it('takes back the permit of a trial call that has no result', () => {
    const circuit = opened({ trials: 1 });
    circuit.now += 5000;
    const permit = circuit.breaker.acquire(circuit.now);
    expect(circuit.acquire(1)).toBe('F');
    circuit.breaker.release(permit);
    expect(circuit.acquire(1)).toBe('T');
  });

  it('opens again when the trial calls take too long', () => {
    const circuit = opened({ trialMs: 1000, trials: 1 });
    circuit.now += 5000;
    expect(circuit.acquire(2)).toBe('TF');
    circuit.now += 1000;
    expect(circuit.acquire(1)).toBe('F');
    expect(circuit.breaker.state).toBe('open');
    circuit.now += 5000;
    expect(circuit.acquire(1)).toBe('T');
  });

  it('replaces trial calls that have not ended within the open duration', () => {
    const circuit = opened({ trials: 2 });
    circuit.now += 5000;
    expect(circuit.acquire(1)).toBe('T');
    expect(circuit.run('S')).toBe('halfOpen');
    expect(circuit.acquire(1)).toBe('F');
    circuit.now += 5000;
    expect(circuit.run('S')).toBe('closed');
  });

  it('ignores calls that began before it opened', () => {
    const circuit = new Circuit({ size: 2, openMs: 5000, trials: 1 });
    const early = circuit.breaker.acquire(circuit.now);
    circuit.run('EE');
    circuit.now += 5000;
    expect(circuit.acquire(1)).toBe('T');
    circuit.breaker.record(early, { failed: false, ms: 0 }, circuit.now);
    expect(circuit.breaker.state).toBe('halfOpen');
  });

  it('is open in all threads', () => {
    const circuit = opened();
    expect(circuit.other().acquire(circuit.now)).toBe(notPermitted);
  });
});
