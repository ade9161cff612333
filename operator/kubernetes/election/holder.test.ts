import { describe, expect, it } from 'vitest';
import { hostOf, newHolderIdentity, readHolder } from './holder.ts';

describe('the identity of a holder', () => {
  it("differs for each process of a Pod, and includes the Pod's address", () => {
    const pod = { uid: '7c1f', address: '[fd00::7]:9443' };
    const [one, two] = [newHolderIdentity(pod), newHolderIdentity(pod)];
    expect(one).not.toBe(two);
    expect([readHolder(one), readHolder(two)]).toEqual([pod, pod]);
    expect(hostOf(pod.address)).toBe('fd00::7');
    expect(hostOf('10.0.0.7:9443')).toBe('10.0.0.7');
  });

  it.each(['', 'kube-controller-manager_9f', 'pod_zzzzzzzz@10.0.0.1:1'])('is not read from %j', (identity) => {
    expect(readHolder(identity)).toBe(null);
  });
});
