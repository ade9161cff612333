import { expect, it } from 'vitest';
import { runnerAudience } from '#proxy/common/contract/units/function-unit.ts';
import { gatewayId, sidecarTokenAudience } from '#proxy/common/contract/mesh-identity.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { serviceAccountVerifier } from '#operator/fleet/identity/service-account.ts';
import type { TokenOwner } from '#operator/fleet/identity/token-owner.ts';
import { meshVerifier } from './mesh-verifier.ts';

const nowSeconds = 1_000_000;
const stock: TokenOwner = { namespace: 'shop', serviceAccount: 'stock', pod: 'stock-a', podUid: '1' };

function tokenOf({ namespace, serviceAccount } = stock, claims: object = {}): string {
  const bound = { namespace, serviceaccount: { name: serviceAccount }, pod: { name: 'stock-a', uid: '1' } };
  const sub = `system:serviceaccount:${namespace}:${serviceAccount}`;
  const payload = { sub, aud: [sidecarTokenAudience], exp: nowSeconds + 600, 'kubernetes.io': bound, ...claims };
  return `e30.${Buffer.from(JSON.stringify(payload)).toString('base64url')}.c2ln`;
}

/** The API server reports that every token belongs to `owner`. Proxies present their audience as the token. */
function verifierFor(owner: TokenOwner | null) {
  return meshVerifier({
    others: { verify: (token) => Promise.resolve({ name: 'other', audiences: [token], validForMs: null }) },
    sidecars: serviceAccountVerifier({
      audience: sidecarTokenAudience,
      accounts: 'any',
      check: () => Promise.resolve(owner),
      now: () => nowSeconds * 1000,
      clock: performance,
      log: logTo(() => {}),
    }),
    accountsOf: ({ name }) => (name === 'stock' ? ['legacy', 'stock'] : []),
  });
}

const peer = { address: '10.0.0.1', service: 'shop/stock' };

it('gives a Pod the view of its service and the ID of its own ServiceAccount', async () => {
  expect(await verifierFor(stock).verify(tokenOf(), peer)).toMatchObject({
    audiences: ['mesh/shop/stock'],
    meshId: 'spiffe://cluster.local/ns/shop/sa/stock',
  });
});

const orders = { ...stock, serviceAccount: 'orders' };
const abroad = { ...stock, namespace: 'other' };

it.each([
  ['of another ServiceAccount', tokenOf(orders), orders],
  ['of the same name in another namespace', tokenOf(abroad), abroad],
  ['whose review names another ServiceAccount', tokenOf(), orders],
  ['whose review names another namespace', tokenOf(), abroad],
  ['that the API server refuses', tokenOf(), null],
  ['for another audience', tokenOf(stock, { aud: ['easegress-push'] }), stock],
  ['that has expired', tokenOf(stock, { exp: nowSeconds - 1 }), stock],
])('refuses a token %s', async (_, token, owner) => {
  expect(await verifierFor(owner).verify(token, peer)).toBeNull();
});

it('refuses a service that no ServiceMesh lists', async () => {
  expect(await verifierFor(stock).verify(tokenOf(), { ...peer, service: 'shop/nosuch' })).toBeNull();
});

it('gives the ID of the gateway to its proxies, and not to the runner of a tenant', async () => {
  const idOf = async (audience: string) => (await verifierFor(null).verify(audience, { address: '' }))?.meshId;
  expect([await idOf('default'), await idOf(runnerAudience('shop'))]).toEqual([gatewayId, undefined]);
});
