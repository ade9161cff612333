import type { ServerResponse } from 'node:http';
import { describe, expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { refuses, ScriptedApi, type ScriptStep } from '#test/support/kubernetes/fakes/scripted-api.ts';
import { AnswerError, createApiClient, SilentError, type ApiClient } from './client.ts';
import type { Cluster } from './cluster.ts';
import { youngMs } from './pending-api-calls.ts';
import { keepReach, reachTimes } from './reach-keeper.ts';

async function asking(
  steps: readonly ScriptStep[],
  ask: (client: ApiClient, api: ScriptedApi) => Promise<void>,
  more: (cluster: Cluster) => Cluster = (cluster) => cluster,
  clock = new FakeClock(),
): Promise<void> {
  await using api = await ScriptedApi.start(...steps);
  using client = createApiClient(more(api.cluster), clock);
  await ask(client, api);
}

const json: ScriptStep = (response) => void response.end('{"ok":true}');

describe('a request to the API server', () => {
  it('carries method, query, body and token', async () => {
    let seen: unknown;
    const step: ScriptStep = (response, request) => {
      let text = '';
      request.on('data', (chunk: Buffer) => (text += chunk.toString()));
      request.on('end', () => {
        const { method, url, headers } = request;
        seen = { method, url, body: text, token: headers.authorization, type: headers['content-type'] };
        response.end('{}');
      });
    };
    const access = { ca: '', certificate: '', key: '', token: 'secret' };
    await asking(
      [step],
      async (client) => {
        const query = { fieldManager: 'a b' };
        const contentType = 'application/apply-patch+yaml';
        await client.request({ method: 'PATCH', path: '/api/v1/x', query, body: { a: 'é' }, contentType });
      },
      (cluster) => ({ ...cluster, access: () => Promise.resolve(access) }),
    );
    expect(seen).toEqual({
      method: 'PATCH',
      url: '/api/v1/x?fieldManager=a+b',
      body: '{"a":"é"}',
      token: 'Bearer secret',
      type: 'application/apply-patch+yaml',
    });
  });

  it("fails with the API server's message and retry delay", async () => {
    const step: ScriptStep = (response) =>
      void response.writeHead(429, { 'retry-after': '3' }).end('{"reason":"TooManyRequests","message":"slow down"}');
    await asking([step, refuses(500)], async (client) => {
      await expect(client.request({ path: '/' })).rejects.toMatchObject({
        status: 429,
        reason: 'TooManyRequests',
        message: 'slow down',
        retryAfterMs: 3000,
      });
      await expect(client.request({ path: '/' })).rejects.toThrow('status 500');
    });
  });

  it('reloads the credentials after a 401', async () => {
    let forgotten = 0;
    await asking(
      [refuses(401), json],
      async (client) => {
        await expect(client.request({ path: '/' })).rejects.toMatchObject({ status: 401 });
        expect(await client.request({ path: '/' })).toEqual({ ok: true });
      },
      (cluster) => ({
        ...cluster,
        forget: () => {
          forgotten++;
        },
      }),
    );
    expect(forgotten).toBe(1);
  });

  it('fails if the response is truncated, is not JSON, or never arrives', async () => {
    const cut: ScriptStep = (response) => {
      response.writeHead(200, { 'content-length': '100' });
      response.write('{"a":', () => response.destroy());
    };
    const silent: ScriptStep = () => undefined;
    await asking([cut, (response) => void response.end('<html>'), silent], async (client) => {
      await expect(client.request({ path: '/' })).rejects.toThrow();
      await expect(client.request({ path: '/' })).rejects.toThrow('the response is not JSON');
      await expect(client.request({ path: '/', silenceMs: 20 })).rejects.toThrow('no response for 0.02 s');
    });
  });

  it('is aborted if its connection was silent throughout an outage', async () => {
    const silent: ScriptStep = (response) => {
      response.writeHead(200);
      response.flushHeaders();
    };
    const clock = new FakeClock();
    const ask = async (client: ApiClient, api: ScriptedApi): Promise<void> => {
      await client.request({ path: '/' });
      const opened = Promise.withResolvers<void>();
      const watch = client.stream({ path: '/watch', silenceMs: 0 }, () => undefined, opened.resolve);
      await Promise.all([api.request(2), opened.promise]);
      clock.advance(youngMs + 1);
      client.reach.failed(new Error('gone'));
      client.reach.lost();
      expect(await client.request({ path: '/' })).toEqual({ ok: true });
      await expect(watch).rejects.toThrow('silent while the API server was unreachable');
    };
    await asking([json, silent, json], ask, undefined, clock);
  });

  it('is not aborted for being slow when another request gets a 5xx or no response', async () => {
    const held: ServerResponse[] = [];
    const hold: ScriptStep = (response) => void held.push(response);
    const watch: ScriptStep = (response) => {
      response.writeHead(200);
      response.flushHeaders();
    };
    const clock = new FakeClock();
    const ask = async (client: ApiClient, api: ScriptedApi): Promise<void> => {
      const slow = client.request({ path: '/list' });
      await api.request(1);
      const opened = Promise.withResolvers<void>();
      const watching = client.stream({ path: '/watch', silenceMs: 0 }, () => undefined, opened.resolve);
      const ended = watching.catch((error: unknown) => String(error));
      await opened.promise;
      clock.advance(5_000);
      await expect(client.request({ path: '/' })).rejects.toThrow('status 503');
      clock.advance(3_000);
      await client.request({ path: '/readyz' });
      expect(await Promise.race([ended, Promise.resolve('goes on')])).toBe('goes on');
      clock.advance(5_000);
      await expect(client.request({ path: '/', silenceMs: 20 })).rejects.toThrow('no response');
      clock.advance(3_000);
      await client.request({ path: '/readyz' });
      // A watch is cheap to resume, and has no timeout of its own.
      expect(await ended).toContain('was silent');
      held[0]?.end('{"slow":true}');
      expect(await slow).toEqual({ slow: true });
    };
    await asking([hold, watch, refuses(503), json, () => undefined, json], ask, undefined, clock);
  });

  it('is not aborted for being slow when all requests are slow, including the reachability probe', async () => {
    const held: ServerResponse[] = [];
    const hold: ScriptStep = (response) => void held.push(response);
    const clock = new FakeClock();
    const ask = async (client: ApiClient, api: ScriptedApi): Promise<void> => {
      using _keeper = keepReach({ client, clock, random: () => 0, log: logTo(() => undefined) });
      const slow = client.request({ path: '/list' });
      await api.request(1);
      clock.advance(5_000);
      await expect(client.request({ path: '/' })).rejects.toThrow('status 503');
      for (const probe of [3, 4]) {
        await api.request(probe);
        clock.advance(reachTimes.answer);
        await expect.poll(() => clock.pending).toBeGreaterThan(0);
        clock.advance(reachTimes.doubted);
      }
      await expect.poll(() => client.reach.state).toBe('away');
      expect(await client.request({ path: '/' })).toEqual({ ok: true });
      expect(client.reach.state).toBe('reached');
      held[0]?.end('{"slow":true}');
      expect(await slow).toEqual({ slow: true });
    };
    await asking([hold, refuses(503), hold, hold, json], ask, undefined, clock);
  });

  it('marks the API server only as reached or doubted', async () => {
    const steps = [refuses(403), refuses(503), json, (response: ServerResponse) => void response.destroy()];
    await asking(steps, async (client) => {
      const after = async (): Promise<string> => {
        await client.request({ path: '/' }).catch(() => undefined);
        return client.reach.state;
      };
      expect([await after(), await after(), await after(), await after()]).toEqual([
        'reached',
        'doubted',
        'reached',
        'doubted',
      ]);
    });
    await asking([json, () => undefined], async (client, api) => {
      const refused = client.stream({ path: '/' }, () => {
        throw new AnswerError('not what was wanted');
      });
      await expect(refused).rejects.toThrow('not what was wanted');
      const stop = new AbortController();
      const unwanted = client.request({ path: '/', signal: stop.signal });
      await api.request(2);
      stop.abort();
      await expect(unwanted).rejects.toThrow('aborted');
      expect(client.reach.state).toBe('reached');
      const late = new AbortController();
      const slow = client.request({ path: '/', signal: late.signal });
      await api.request(3);
      late.abort(new SilentError(5_000));
      await expect(slow).rejects.toThrow('no response for 5 s');
    });
  });

  it('ends when it is aborted', async () => {
    await asking([() => undefined], async (client, api) => {
      const stop = new AbortController();
      const asked = client.request({ path: '/', signal: stop.signal });
      await api.request(1);
      stop.abort();
      await expect(asked).rejects.toThrow('aborted');
    });
  });

  it('uses new credentials on new connections once the CA has changed', async () => {
    const ports = new Set<number>();
    const step: ScriptStep = (response, request) => {
      ports.add(request.socket.remotePort ?? 0);
      response.end('{}');
    };
    let ca = 'one';
    await asking(
      [step, step, step],
      async (client) => {
        await client.request({ path: '/' });
        await client.request({ path: '/' });
        expect(ports.size).toBe(1);
        ca = 'two';
        await client.request({ path: '/' });
        expect(ports.size).toBe(2);
      },
      (cluster) => ({ ...cluster, access: () => Promise.resolve({ ca, certificate: '', key: '', token: '' }) }),
    );
  });
});
