import { afterEach, describe, expect, it, vi } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { device, hooksOf, message } from '#test/support/harness/packet-bench.ts';
import {
  buildPipeline,
  pipelineText,
  type Script,
  scriptedFilter,
  TestDeps,
} from '#test/support/harness/pipeline-deps.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { packetHooks } from './packet-pipelines.ts';
import { fixedConfiguration } from '#proxy/pipeline/shared-state.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import { packetContext, type PacketFacts } from './packet-request.ts';

const refused = (reason: string) => ({ kind: 'refuse', reason });

function scripted(script: Script) {
  const deps = new TestDeps(scriptedFilter({ it: script }));
  const pipeline = buildPipeline(pipelineText({ filters: [{ name: 'it' }] }), deps);
  const slot = { name: 'line', current: pipeline };
  const { publish, subscribe } = packetHooks({ Publish: slot, Subscribe: slot });
  return { pipeline, subscribe, publish: () => publish?.(device(), message('a'), false) };
}

afterEach(() => void vi.useRealTimers());

describe('the verdict of a pipeline', () => {
  it('is not requested without a rule', () => {
    expect(packetHooks({})).toEqual({});
  });

  it('refuses while the pipeline is missing, logs that once, and follows the slot', () => {
    const slot: { name: string; current: ReturnType<typeof buildPipeline> | null } = { name: 'line', current: null };
    const warn = vi.fn<() => void>();
    const { connect, publish } = packetHooks({ Connect: slot, Publish: slot }, warn);
    expect(publish?.(device(), message('a'), false)).toEqual(refused('unavailable'));
    expect(publish?.(device(), message('a'), true)).toEqual(refused('unavailable'));
    expect(warn).toHaveBeenCalledOnce();
    expect(connect?.(device(), { password: undefined, cleanStart: true })).toEqual(refused('unavailable'));
    slot.current = scripted(() => '').pipeline;
    expect(publish?.(device(), message('a'), false)).toBeUndefined();
  });

  it.each([
    [204, undefined],
    [302, refused('unavailable')],
    [400, refused('invalid')],
    [401, refused('notAuthorized')],
    [403, refused('notAuthorized')],
    [404, refused('unavailable')],
    [429, refused('quotaExceeded')],
    [503, refused('unavailable')],
  ])('follows the status %i', async (code, verdict) => {
    const hooks = await hooksOf([{ kind: 'Mock', rules: [{ match: {}, code }] }]);
    expect(hooks.publish(device(), message('a'), false)).toEqual(verdict);
  });

  it('counts a refusal in another namespace', async () => {
    const flow = [{ filter: 'it', namespace: 'other' }];
    const deps = new TestDeps(scriptedFilter({ it: (ctx) => (answerWith(ctx, 403), '') }));
    const current = buildPipeline(pipelineText({ filters: [{ name: 'it' }], flow }), deps);
    const { publish } = packetHooks({ Publish: { name: 'line', current } });
    expect(await publish?.(device(), message('a'), false)).toEqual(refused('notAuthorized'));
  });

  it('calls the pools of the configuration that the packet began with', () => {
    const [current, former] = [{ name: 'current' }, { name: 'former' }] as [Upstream, Upstream];
    const called: string[] = [];
    const { pipeline, publish } = scripted((ctx) => (called.push(ctx.upstreamOf(current).name), ''));
    void publish();
    pipeline.retirement = { upstreams: new Map([[current, { upstream: former, release() {} }]]), end() {} };
    void publish();
    expect(called).toEqual(['current', 'former']);
  });

  it('refuses if a filter throws', () => {
    const { publish } = scripted(() => {
      throw new Error('broken');
    });
    expect(publish()).toEqual(refused('unavailable'));
  });

  it('refuses after 30 s, and releases the pipeline', async () => {
    vi.useFakeTimers();
    const { publish, pipeline } = scripted((ctx) => ctx.defer());
    const verdict = publish();
    expect(pipeline.uses).toBe(2);
    vi.advanceTimersByTime(30_000);
    expect([await verdict, pipeline.uses]).toEqual([refused('unavailable'), 1]);
  });

  it('refuses while the waiting packets of all clients fill 128 MiB', async () => {
    vi.useFakeTimers();
    const { pipeline } = scripted((ctx) => ctx.defer());
    const hooks = packetHooks({ Publish: { name: 'line', current: pipeline } });
    const large = { ...message('a'), payload: Buffer.alloc(4 * 1024 * 1024) };
    const publish = () => hooks.publish?.(device(), large, false);
    const waiting = Array.from({ length: 32 }, async () => publish());
    expect([publish(), pipeline.uses]).toEqual([refused('unavailable'), 33]);
    vi.advanceTimersByTime(30_000);
    await Promise.all(waiting);
    expect(publish()).toBeInstanceOf(Promise);
    vi.advanceTimersByTime(30_000);
  });

  it('does not wait for the body of a response, but reads it', async () => {
    const body = new BodyProbe();
    const { publish, pipeline } = scripted((ctx) => {
      ctx.response = { status: 200, reason: '', headers: new HeaderList(), body };
      return '';
    });
    expect([publish(), pipeline.uses]).toEqual([undefined, 2]);
    body.sink?.end(null);
    await expect.poll(() => pipeline.uses).toBe(1);
  });

  it('applies to the same topic for a shared subscription', async () => {
    const { subscribe } = scripted(
      (ctx) => (answerWith(ctx, ctx.get(packetSlot)?.topic === 'secret/#' ? 403 : 200), ''),
    );
    expect(await subscribe?.(device(), '$share/all/secret/#', 0)).toEqual(refused('notAuthorized'));
  });
});

describe('the request of a packet', () => {
  const header = (name: string, facts: PacketFacts, username = 'ada') =>
    packetContext(device({ username }), facts, fixedConfiguration).request?.headers.get(name);

  it('escapes what a header cannot hold', () => {
    const topic = '../é 100%\r\n';
    expect(header('x-mqtt-topic', { type: 'Publish', topic })).toBe('../%C3%A9%20100%25%0D%0A');
    const broken = message('a', { properties: { contentType: 'a\r\nB: c' } });
    expect(header('content-type', { type: 'Publish', message: broken })).toBe('application/octet-stream');
  });

  it('gives templates the name in the certificate', () => {
    const peer = { ...device().peer, certificate: { commonName: 'lamp 1', subject: 'CN=lamp 1' } };
    expect(packetContext(device({ peer }), { type: 'Connect' }, fixedConfiguration).data['mqtt']).toMatchObject({
      commonName: 'lamp 1',
    });
  });

  it.each([
    ['ada', 'a:b', `Basic ${btoa('ada:a:b')}`],
    ['ada:a', 'b', undefined],
    ['ada', 'eyJhbGc.eyJzdWI.c2ln', 'Bearer eyJhbGc.eyJzdWI.c2ln'],
  ])('has the credentials %s and %s', (username, password, expected) => {
    expect(header('authorization', { type: 'Connect', password: Buffer.from(password) }, username)).toBe(expected);
  });
});
