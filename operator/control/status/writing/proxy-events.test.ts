import { describe, expect, it } from 'vitest';
import { ApiError, type ApiRequest } from '#operator/kubernetes/client/client.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { ProxyEvents, seriesMs } from './proxy-events.ts';
import { WriteQueue } from '#operator/kubernetes/writes/write-queue.ts';

interface Stored {
  readonly eventTime: string;
  readonly regarding: { readonly name: string };
  series?: { count: number; lastObservedTime: string };
}

/** Events as the API server stores them, until a test expires them. */
class Events {
  readonly clock = new FakeClock();
  readonly stored = new Map<string, Stored>();
  readonly asked: string[] = [];
  readonly refusals: ApiError[] = [];

  get all(): string[] {
    return [...this.stored.values()].map(({ regarding, series }) => `${regarding.name} ${series?.count ?? 1}`);
  }

  /** Starts a new term of a leader, with fresh state. */
  term() {
    const queue = new WriteQueue({
      mayWrite: () => true,
      attempt: (key) => events.attempt(key),
      failed: () => undefined,
      givesWay: () => false,
      clock: this.clock,
      random: () => 1,
    });
    const events = new ProxyEvents({
      client: { request: (request) => this.answer(request) },
      instance: 'operator-1',
      clock: this.clock,
      wallClock: () => this.clock.now(),
      mark: (key) => queue.mark(key),
    });
    /** Takes the hanging sessions as `pod session`, and then writes what is due. */
    return async (...hanging: readonly string[]): Promise<void> => {
      const sessions = hanging.map((text) => {
        const [name = '', id = ''] = text.split(' ');
        const pod = { namespace: 'gateways', name, uid: `uid of ${name}` };
        const none = { holds: () => false, applied: () => undefined, rejected: new Map<string, never>() };
        return { id, proxy: name, pod, quarantined: true, ...none };
      });
      events.look({ sessions });
      await turns();
    };
  }

  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await turns();
  }

  private answer({ method = 'GET', path, body }: ApiRequest): Promise<unknown> {
    this.asked.push(method);
    const refusal = this.refusals.shift();
    if (refusal !== undefined) return Promise.reject(refusal);
    if (method === 'POST') {
      const event = body as Stored & { readonly metadata: { readonly name: string } };
      if (this.stored.has(event.metadata.name)) return Promise.reject(new ApiError(409, { reason: 'AlreadyExists' }));
      this.stored.set(event.metadata.name, { ...event });
      return Promise.resolve(event);
    }
    const event = this.stored.get(path.slice(path.lastIndexOf('/') + 1));
    if (event === undefined) return Promise.reject(new ApiError(404, { reason: 'NotFound' }));
    return Promise.resolve(Object.assign(event, body));
  }
}

async function turns(): Promise<void> {
  for (let i = 0; i < 30; i++) await Promise.resolve();
}

describe('a proxy that does not acknowledge', () => {
  it('gets one counting Event on its Pod, written at most every six minutes, however often it reconnects and hangs', async () => {
    const api = new Events();
    const look = api.term();
    for (let i = 0; i < 30; i++) {
      await look(`proxy-1 s${i}`);
      await look();
      await api.pass(10_000);
    }
    expect([api.asked, api.all]).toEqual([['POST'], ['proxy-1 1']]);
    await api.pass(seriesMs);
    expect([api.asked, api.all]).toEqual([['POST', 'PATCH'], ['proxy-1 30']]);
    await api.pass(10 * seriesMs);
    expect(api.asked).toHaveLength(2);
  });

  it('is reported once per session, and immediately for each Pod', async () => {
    const api = new Events();
    const look = api.term();
    await look('proxy-1 a');
    await look('proxy-1 a', 'proxy-2 b');
    await api.pass(seriesMs);
    expect([api.asked, api.all]).toEqual([
      ['POST', 'POST'],
      ['proxy-1 1', 'proxy-2 1'],
    ]);
  });

  it('is not counted again by a new leader that finds it still hanging', async () => {
    const api = new Events();
    await api.term()('proxy-1 a');
    await api.term()('proxy-1 a');
    expect(api.all).toEqual(['proxy-1 1']);
  });

  it('keeps its count under a new leader, which continues from the stored value', async () => {
    const api = new Events();
    const first = api.term();
    for (const id of ['a', 'b', 'c']) await first(`proxy-1 ${id}`);
    await api.pass(seriesMs);
    expect(api.all).toEqual(['proxy-1 3']);
    await api.pass(seriesMs);
    await api.term()('proxy-1 d');
    expect(api.all).toEqual(['proxy-1 4']);
  });

  it('gets a new Event when the old one has expired, and none if the namespace is being deleted', async () => {
    const api = new Events();
    const look = api.term();
    await look('proxy-1 a');
    api.stored.clear();
    await api.pass(seriesMs);
    await look('proxy-1 b');
    expect(api.all).toEqual(['proxy-1 1']);
    api.stored.clear();
    await api.pass(seriesMs);
    api.refusals.push(new ApiError(404, {}), new ApiError(404, {}));
    await look('proxy-1 c');
    await api.pass(seriesMs);
    expect([api.asked, api.all]).toEqual([['POST', 'PATCH', 'POST', 'PATCH', 'POST'], []]);
  });

  it('is recorded as an Event series that the API server accepts', async () => {
    const api = new Events();
    const look = api.term();
    api.refusals.push(new ApiError(503, {}));
    await look('proxy-1 a');
    await look('proxy-1 b');
    await api.pass(1_000);
    const [event] = api.stored.values();
    expect(event?.series).toEqual({ count: 2, lastObservedTime: expect.stringMatching(/\.\d{6}Z$/) as string });
  });
});
