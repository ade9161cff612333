import { expect, it, onTestFinished } from 'vitest';
import { silent } from '#test/support/gateway/push-operator.ts';
import type { StreamSession } from '#operator/fleet/publish/stream-handler.ts';
import { signingBounds, signingHandler } from './signing-handler.ts';

const nobody = () => Promise.resolve(null);

function openHandler() {
  const handler = signingHandler({
    verifier: { verify: nobody },
    root: { signer: () => Promise.reject(new Error('no request is sent')), [Symbol.dispose]() {} },
    operatorCa: () => '',
    lifetimeMs: 60_000,
    now: Date.now,
    log: silent,
  });
  const open = (uid: string): StreamSession | null => {
    const identity = { name: uid, audiences: [], validForMs: null, pod: { namespace: 'shop', name: uid, uid } };
    const session = handler.open(identity, { send: () => true, close() {} }, nobody);
    onTestFinished(() => session?.closed());
    return session;
  };
  return { counts: handler.counts, open };
}

it('rejects and counts the requests of a Pod above its limit, and still accepts those of other Pods', () => {
  const { counts, open } = openHandler();
  const [first] = Array.from({ length: signingBounds.perPod }, () => open('a'));
  expect([open('a'), counts.busy]).toEqual([null, 1]);
  expect(open('b')).not.toBeNull();
  first?.closed();
  expect(open('a')).not.toBeNull();
});

it('rejects requests above the limit for all Pods', () => {
  const { counts, open } = openHandler();
  for (let n = 0; n < signingBounds.requests; n++) open(String(n));
  expect([counts.busy, open('last'), counts.busy]).toEqual([0, null, 1]);
});
