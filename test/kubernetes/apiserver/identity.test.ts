// The identity of a proxy, from tokens that the real API server issues and validates.

import { describe, expect, inject, it } from 'vitest';
import { createApiClient } from '#operator/kubernetes/client/client.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { serviceAccountVerifier } from '#operator/fleet/identity/service-account.ts';
import { signedTokens } from '#operator/fleet/identity/signed-token.ts';
import { tokenReview } from '#operator/fleet/identity/token-review.ts';
import { PodTokens } from '#test/support/kubernetes/pod-tokens.ts';
import { PushClient } from '#test/support/clients/push-client.ts';
import { silent, startPushOperator } from '#test/support/gateway/push-operator.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import { delta, listenerUnit } from '#test/support/fixtures/units.ts';

const audience = 'easegress-push';
const peer = { address: '10.0.0.1' };

async function world() {
  const namespace = await TestNamespace.create();
  const tokens = new PodTokens(namespace);
  for (const account of ['proxy', 'other']) await tokens.account(account);
  const uid = await tokens.pod('proxy-1', 'proxy');
  await tokens.pod('other-1', 'other');
  const client = createApiClient(await clusterFromKubeconfig(inject('apiServer').kubeconfig, Date.now));
  let now = Date.now();
  const clock = { now: () => now, pass: (ms: number) => void (now += ms) };
  const accounts = [{ namespace: namespace.name, name: 'proxy', audiences: ['default'] }];
  const base = { audience, accounts, now: clock.now, clock, log: silent };
  return { namespace, tokens, uid, clock, base, client };
}

describe.each([
  ['a TokenReview', 'review'],
  ['the signature and the Pod', 'signed'],
])('a token validated by %s', (_, kind) => {
  async function startVerifier() {
    const made = await world();
    const check =
      kind === 'review' ? tokenReview(made.client) : signedTokens(made.client, made.clock.now, made.clock).check;
    return { ...made, verifier: serviceAccountVerifier({ ...made.base, check }) };
  }

  it('identifies its Pod, as stated by the API server', async () => {
    const { tokens, verifier, namespace, uid } = await startVerifier();
    const token = await tokens.token({ account: 'proxy', pod: 'proxy-1', audience });
    const identity = await verifier.verify(token, peer);
    expect(identity).toMatchObject({
      name: `${namespace.name}/proxy-1`,
      audiences: ['default'],
      pod: { namespace: namespace.name, name: 'proxy-1', uid },
    });
    expect(identity?.validForMs).toBeGreaterThan(3_500_000);
    expect(identity?.validForMs).toBeLessThanOrEqual(3_601_000);
  });

  it('is refused with another audience, another ServiceAccount, or a changed character', async () => {
    const { tokens, verifier } = await startVerifier();
    const elsewhere = await tokens.token({ account: 'proxy', pod: 'proxy-1', audience: 'elsewhere' });
    const other = await tokens.token({ account: 'other', pod: 'other-1', audience });
    const good = await tokens.token({ account: 'proxy', pod: 'proxy-1', audience });
    const [head = '', , signature = ''] = good.split('.');
    // The claims of another token, with the header and signature of a good one.
    const forged = [head, other.split('.')[1], signature].join('.');
    const cut = good.slice(0, -4);
    for (const token of [elsewhere, other, forged, cut, '', 'x.y.z'])
      expect(await verifier.verify(token, peer)).toBe(null);
    expect(await verifier.verify(good, peer)).not.toBe(null);
  });

  it('is refused once its Pod is gone, even if another Pod of that name exists', async () => {
    const { tokens, verifier, clock } = await startVerifier();
    const token = await tokens.token({ account: 'proxy', pod: 'proxy-1', audience });
    expect(await verifier.verify(token, peer)).not.toBe(null);
    await tokens.removePod('proxy-1');
    expect(await verifier.verify(token, peer)).not.toBe(null);
    // A review is cached for a minute, and the API server caches its own result for some seconds.
    const later = (): Promise<unknown> => {
      clock.pass(60_000);
      return verifier.verify(token, peer);
    };
    await expect.poll(later, { timeout: 30_000, interval: 500 }).toBe(null);
    await tokens.pod('proxy-1', 'proxy');
    expect(await verifier.verify(token, peer)).toBe(null);
  });

  it('is valid at once, although the clock of the API server is half a minute ahead', async () => {
    const { tokens, verifier, clock } = await startVerifier();
    clock.pass(-30_000);
    const token = await tokens.token({ account: 'proxy', pod: 'proxy-1', audience });
    expect(await verifier.verify(token, peer)).not.toBe(null);
  });

  it('is refused when it has expired', async () => {
    const { tokens, verifier, clock } = await startVerifier();
    const token = await tokens.token({ account: 'proxy', pod: 'proxy-1', audience, seconds: 600 });
    expect(await verifier.verify(token, peer)).not.toBe(null);
    clock.pass(601_000);
    expect(await verifier.verify(token, peer)).toBe(null);
  });
});

describe('a push session that is authenticated by a token', () => {
  async function open() {
    const { tokens, base, client, namespace, uid } = await world();
    /** Tokens last ten minutes, and expire earlier by `ahead`. */
    const state = { ahead: 0 };
    const now = (): number => Date.now() + state.ahead;
    const accounts = [
      { namespace: namespace.name, name: 'proxy', audiences: ['left'] },
      { namespace: namespace.name, name: 'other', audiences: ['right'] },
    ];
    const verifier = serviceAccountVerifier({ ...base, accounts, now, check: tokenReview(client) });
    const operator = await startPushOperator({ server: { verifier } });
    operator.sessions.publish(
      delta([
        listenerUnit('listener/left/*:1', { audience: 'left', port: 1 }),
        listenerUnit('listener/right/*:2', { audience: 'right', port: 2 }),
      ]),
    );
    return { tokens, operator, state, namespace, uid };
  }

  const shortest = 600;

  it('ends when the token expires, unless a fresh token arrived first', async () => {
    const { tokens, operator, state, namespace } = await open();
    await using _operator = operator;
    const tokenOptions = { account: 'proxy', pod: 'proxy-1', audience };
    const token = await tokens.token({ ...tokenOptions, seconds: shortest });
    const fresh = await tokens.token(tokenOptions);
    state.ahead = shortest * 1000 - 3_000;
    await using renewed = new PushClient({ ...operator, token });
    await using left = new PushClient({ ...operator, token });
    for (const client of [renewed, left]) {
      client.hello();
      await client.next('commit');
    }
    renewed.send({ type: 'token', token: fresh });
    expect((await left.next('goodbye')).reason).toBe('token expired');
    await left.closed;
    // The other session continues and receives updates.
    operator.sessions.publish(delta([listenerUnit('listener/left/*:3', { audience: 'left', port: 3 })]));
    const [row] = operator.sessions.rows();
    expect(operator.sessions.rows()).toHaveLength(1);
    expect(row).toMatchObject({ identity: `${namespace.name}/proxy-1`, phase: 'open' });
  });

  it('is not taken over by another Pod’s token', async () => {
    const { tokens, operator } = await open();
    await using _operator = operator;
    await tokens.pod('proxy-2', 'proxy');
    await using client = new PushClient({
      ...operator,
      token: await tokens.token({ account: 'proxy', pod: 'proxy-1', audience }),
    });
    client.hello();
    await client.next('commit');
    client.send({ type: 'token', token: await tokens.token({ account: 'proxy', pod: 'proxy-2', audience }) });
    expect((await client.next('goodbye')).reason).toContain('another identity');
  });

  it('shows each of two fleets its own listeners and nothing of the other’s, whatever a proxy asks for', async () => {
    const { tokens, operator } = await open();
    await using _operator = operator;
    for (const [account, pod, own, foreign] of [
      ['proxy', 'proxy-1', 'listener/left/*:1', 'right'],
      ['other', 'other-1', 'listener/right/*:2', 'left'],
    ] as const) {
      await using client = new PushClient({ ...operator, token: await tokens.token({ account, pod, audience }) });
      // It claims to have the other fleet's units, and is told to drop them.
      client.hello({ proxy: 'proxy-1', version: '1-1', digest: '' });
      await client.next('needTable');
      client.send({ type: 'table', entries: { [`listener/${foreign}/*:9`]: '00' }, done: true });
      const { removes } = await client.next('delta');
      expect(removes).toEqual([`listener/${foreign}/*:9`]);
      await client.next('commit');
      const units = client.messages.flatMap((one) => (one.type === 'units' ? one.units.map(({ name }) => name) : []));
      expect(units).toEqual([own]);
      expect(client.bytes.toString('utf8')).not.toMatch(new RegExp(`listener/${foreign}/\\*:[12]`));
    }
  });
});
