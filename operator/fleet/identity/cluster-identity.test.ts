import { describe, expect, it } from 'vitest';
import { replicaAccount } from './cluster-identity.ts';

const place = { namespace: 'gateway', release: 'edge' };

function tokenOf(account: string): string {
  const payload = {
    sub: `system:serviceaccount:gateway:${account}`,
    'kubernetes.io': { namespace: 'gateway', serviceaccount: { name: account }, pod: { name: 'a', uid: 'u' } },
  };
  return `e30.${Buffer.from(JSON.stringify(payload)).toString('base64url')}.signature\n`;
}

describe('the ServiceAccount of replicas', () => {
  it('comes from their own token, whatever its name', () => {
    expect(replicaAccount({ ...place, ownToken: tokenOf('chosen') })).toMatchObject({
      namespace: 'gateway',
      name: 'chosen',
    });
  });

  it('defaults to the one that the chart creates if there is no token', () => {
    expect(replicaAccount({ ...place, ownToken: '' })).toMatchObject({ name: 'edge-operator' });
  });
});
