import { describe, expect, it } from 'vitest';
import { silent } from '#test/support/gateway/push-operator.ts';
import { serviceAccountVerifier, type ServiceAccountOptions } from './service-account.ts';
import type { TokenOwner } from './token-owner.ts';
import { ownerIn } from './token-review.ts';

const audience = 'easegress-push';
const peer = { address: '10.0.0.1' };
const hour = 3_600_000;
const owner: TokenOwner = { namespace: 'gateway', serviceAccount: 'proxy', pod: 'proxy-1', podUid: 'u-1' };

interface TokenOptions {
  readonly aud?: unknown;
  readonly exp?: number;
  readonly account?: string;
  readonly pod?: unknown;
}

/** A token as the API server issues it, except for the signature. */
function token({
  aud = [audience],
  exp = 3600,
  account = 'proxy',
  pod = { name: 'proxy-1', uid: 'u-1' },
}: TokenOptions = {}) {
  const payload = {
    aud,
    exp,
    sub: `system:serviceaccount:gateway:${account}`,
    'kubernetes.io': { namespace: 'gateway', serviceaccount: { name: account, uid: 's' }, pod },
  };
  return ['e30', Buffer.from(JSON.stringify(payload)).toString('base64url'), 'signature'].join('.');
}

function startVerifier(options: Partial<ServiceAccountOptions> = {}) {
  const state = { now: 0, ahead: 0, asked: 0, down: false, answer: owner as TokenOwner | null };
  const verifier = serviceAccountVerifier({
    audience,
    accounts: [
      { namespace: 'gateway', name: 'proxy', audiences: ['default'] },
      { namespace: 'gateway', name: 'edge', audiences: ['edge'] },
    ],
    check: () => {
      state.asked++;
      return state.down ? Promise.reject(new Error('away')) : Promise.resolve(state.answer);
    },
    now: () => state.now + state.ahead,
    clock: { now: () => state.now },
    log: silent,
    ...options,
  });
  return {
    state,
    verifier,
    verify: (tokenOptions: TokenOptions = {}, address = peer.address) =>
      verifier.verify(token(tokenOptions), { address }),
  };
}

describe('a ServiceAccount token', () => {
  it('yields the identity from the review, with the audiences of its ServiceAccount', async () => {
    const { verify, state } = startVerifier();
    expect(await verify()).toEqual({
      name: 'gateway/proxy-1',
      audiences: ['default'],
      validForMs: hour,
      pod: { namespace: 'gateway', name: 'proxy-1', uid: 'u-1' },
    });
    // The review decides who owns the token, whatever the token claims.
    state.answer = { namespace: 'gateway', serviceAccount: 'edge', pod: 'edge-7', podUid: 'u-7' };
    expect(await verify({ exp: 3601 })).toMatchObject({ name: 'gateway/edge-7', audiences: ['edge'] });
    state.answer = { ...owner, namespace: 'elsewhere' };
    expect(await verify({ exp: 3602 })).toBe(null);
  });

  it.each([
    ['for another audience', token({ aud: ['easegress-peer'] })],
    ['that has ended', token({ exp: 0 })],
    ['of another ServiceAccount', token({ account: 'default' })],
    ['that is bound to no Pod', token({ pod: null })],
    ['that is none', 'a-token-from-a-file'],
    ['of no end', `${token()}${'x'.repeat(20_000)}`],
  ])('%s is refused without a review', async (_, wrong) => {
    const { verifier, state } = startVerifier();
    expect(await verifier.verify(wrong, peer)).toBe(null);
    expect(state.asked).toBe(0);
  });

  it('is reviewed once a minute, however often it is presented', async () => {
    const { verify, state } = startVerifier();
    await Promise.all([verify(), verify(), verify()]);
    state.now = 59_999;
    await verify();
    expect(state.asked).toBe(1);
    state.now = 60_000;
    state.answer = null;
    expect(await verify()).toBe(null);
    expect(state.asked).toBe(2);
  });

  it("is reviewed again after a minute, regardless of the API server's clock", async () => {
    const { verify, state } = startVerifier();
    await verify();
    state.now = 60_000;
    state.ahead = -hour;
    state.answer = null;
    expect(await verify()).toBe(null);
    state.now = 70_000;
    state.ahead = -2 * hour;
    state.answer = owner;
    expect(await verify()).not.toBe(null);
  });

  it('stays valid until it expires while reviews are unavailable, but only if it was reviewed before', async () => {
    const { verify, verifier, state } = startVerifier();
    await verify();
    state.down = true;
    state.now = hour - 1;
    expect(await verify()).toMatchObject({ name: 'gateway/proxy-1', validForMs: 1 });
    await expect(verify({ exp: 7200 })).rejects.toThrow('away');
    state.now = hour;
    expect(await verify()).toBe(null);
    expect(verifier.counts).toMatchObject({ failed: 2, remembered: 1 });
  });

  it('is not cached as valid after a review has refused it', async () => {
    const { verify, state } = startVerifier();
    await verify();
    state.now = 60_000;
    state.answer = null;
    await verify();
    state.down = true;
    expect(await verify()).toBe(null);
    state.now = 70_000;
    await expect(verify()).rejects.toThrow('away');
  });

  it('is checked by its signature if reviews are unavailable and nothing is cached', async () => {
    const { verify, verifier, state } = startVerifier({ fallback: () => Promise.resolve(owner) });
    state.down = true;
    expect(await verify()).toMatchObject({ name: 'gateway/proxy-1' });
    expect(verifier.counts.fallback).toBe(1);
    // The result was not cached, because it did not come from a review.
    state.down = false;
    state.answer = null;
    expect(await verify()).toBe(null);
  });

  it('is not reviewed again right after a refusal, but may be accepted a little later', async () => {
    const { verify, verifier, state } = startVerifier();
    state.answer = null;
    expect([await verify(), await verify()]).toEqual([null, null]);
    expect([state.asked, verifier.counts.refusals]).toEqual([1, 1]);
    state.now = 10_000;
    state.answer = owner;
    expect(await verify()).not.toBe(null);
  });

  it('uses up the review quota of its address if it is one of many forgeries, and delays no other address', async () => {
    const { verify, verifier, state } = startVerifier();
    state.answer = null;
    let exp = 3600;
    for (let n = 0; n < 10; n++) expect(await verify({ exp: exp++ }, '10.0.0.66')).toBe(null);
    await expect(verify({ exp: exp++ }, '10.0.0.66')).rejects.toThrow('10.0.0.66');
    expect([state.asked, verifier.counts.shed]).toEqual([10, 1]);
    state.answer = owner;
    expect(await verify({ exp: exp++ }, '10.0.0.2')).not.toBe(null);
    // The quota recovers, and a token that was valid before does not need it.
    state.now = 2_000;
    expect(await verify({ exp: exp++ }, '10.0.0.66')).not.toBe(null);
  });

  it('is one of at most four concurrent reviews per address, however slow the API server is', async () => {
    const gate = Promise.withResolvers<TokenOwner | null>();
    const { verify, state } = startVerifier({ check: () => (state.asked++, gate.promise) });
    const flood = Array.from({ length: 50 }, (_, n) => verify({ exp: 4000 + n }, '10.0.0.66').catch(() => 'put off'));
    expect(state.asked).toBe(4);
    const honest = verify({ exp: 3600 }, '10.0.0.2');
    gate.resolve(owner);
    expect(await honest).not.toBe(null);
    expect((await Promise.all(flood)).filter((one) => one === 'put off')).toHaveLength(46);
  });

  it('is turned away while too many reviews are in flight, and the cache is bounded', async () => {
    const gate = Promise.withResolvers<TokenOwner | null>();
    const { verify } = startVerifier({ check: () => gate.promise });
    const waiting = Array.from({ length: 64 }, (_, n) => verify({ exp: 3600 + n }, `10.0.0.${n >> 2}`));
    await expect(verify({ exp: 9999 }, '10.0.1.1')).rejects.toThrow('64 tokens');
    gate.resolve(owner);
    expect((await Promise.all(waiting)).filter((one) => one === null)).toEqual([]);

    const { verify: show, verifier, state } = startVerifier();
    for (let n = 1; n <= 10_050; n++) await show({ exp: n });
    expect(verifier.counts.kept).toBe(10_000);
    state.answer = null;
    for (let n = 1; n <= 10_050; n++) await show({ exp: 20_000 + n }, `10.1.${n >> 8}.${n & 255}`);
    expect(verifier.counts.refusals).toBe(10_000);
  });
});

describe('the response to a TokenReview', () => {
  const good = {
    authenticated: true,
    audiences: [audience],
    user: {
      username: 'system:serviceaccount:gateway:proxy',
      extra: {
        'authentication.kubernetes.io/pod-name': ['proxy-1'],
        'authentication.kubernetes.io/pod-uid': ['u-1'],
      },
    },
  };

  it('names the Pod', () => {
    expect(ownerIn({ status: good }, audience)).toEqual(owner);
  });

  it.each([
    ['is no yes', { ...good, authenticated: false }],
    ['does not say that it may be shown to us', { ...good, audiences: undefined }],
    ['says that it is for others', { ...good, audiences: ['https://kubernetes.default.svc'] }],
    ['is of a user', { ...good, user: { ...good.user, username: 'alice' } }],
    [
      'is of a node that looks like one',
      { ...good, user: { ...good.user, username: 'system:node:serviceaccount:a:b' } },
    ],
    ['names no Pod', { ...good, user: { ...good.user, extra: {} } }],
    ['names no uid', { ...good, user: { ...good.user, extra: { 'authentication.kubernetes.io/pod-name': ['p'] } } }],
  ])('yields no identity if it %s', (_, status) => {
    expect(ownerIn({ status }, audience)).toBe(null);
  });
});
