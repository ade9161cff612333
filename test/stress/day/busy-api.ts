// Makes the real API server answer 429 to one ServiceAccount, by its own API Priority and Fairness. Watches that are open
// go on, and the rest of Kubernetes is not affected.

import { readFile } from 'node:fs/promises';
import type { ClientRequest } from 'node:http';
import { request } from 'node:https';

const apiVersion = 'flowcontrol.apiserver.k8s.io/v1';
const name = 'busy';
const slowUser = 'slow-client';

/** The account shares a priority level with `slowUser`. The level has no shares, so it serves one request at a time. */
export function crowdedLevel(serviceAccount: { readonly namespace: string; readonly name: string }): object[] {
  const limited = { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } };
  const rule = {
    subjects: [
      { kind: 'ServiceAccount', serviceAccount },
      { kind: 'User', user: { name: slowUser } },
    ],
    resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'], clusterScope: true }],
  };
  const schema = { matchingPrecedence: 50, priorityLevelConfiguration: { name }, rules: [rule] };
  return [
    { apiVersion, kind: 'PriorityLevelConfiguration', metadata: { name }, spec: { type: 'Limited', limited } },
    { apiVersion, kind: 'FlowSchema', metadata: { name }, spec: schema },
  ];
}

/** Occupies that level with a request whose body never ends. */
export async function occupyLevel(kubeconfig: string): Promise<Disposable> {
  const { clusters, users } = JSON.parse(await readFile(kubeconfig, 'utf8'));
  const { server, 'certificate-authority-data': ca } = clusters[0].cluster;
  const headers = {
    authorization: `Bearer ${users[0].user.token}`,
    'impersonate-user': slowUser,
    'content-type': 'application/json',
  };
  const url = `${server}/apis/authentication.k8s.io/v1/selfsubjectreviews`;
  let held: ClientRequest | null = null;
  const timer = setInterval(() => {
    if (held?.destroyed === false) return;
    const sending = request(url, { method: 'POST', headers, ca: atob(ca), agent: false }, () => sending.destroy());
    sending.on('error', () => sending.destroy()).write('{');
    held = sending;
  }, 100);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      held?.destroy();
    },
  };
}
