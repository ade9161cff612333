// Three sites in front of the Service `web`: a plain Ingress, one with annotations of ingress-nginx, and a Pipeline with the
// features that keep state in proxies.

import { askAt, proxyAddress, type TestSpace } from '#test/support/kubernetes/cluster.ts';
import type { LoadTarget } from '#test/support/kubernetes/cluster-load.ts';
import { until } from '#test/support/until.ts';

export const cachedHost = 'cached.rollouts.test';

const manifest = `
apiVersion: v1
kind: Secret
metadata: { name: users }
stringData: { auth: 'ada:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=' }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: private
  annotations:
    nginx.ingress.kubernetes.io/auth-type: basic
    nginx.ingress.kubernetes.io/auth-secret: users
    nginx.ingress.kubernetes.io/affinity: cookie
spec:
  ingressClassName: easegress
  rules:
    - host: private.rollouts.test
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } }]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: cached }
spec:
  resilience: [{ name: again, kind: Retry, maxAttempts: 3 }]
  filters:
    - name: limit
      kind: RateLimiter
      policies: [{ name: all, scope: fleet, limitForPeriod: 2000, limitRefreshPeriod: 1s }]
      defaultPolicyRef: all
      urls: [{ url: { prefix: / } }]
    - name: proxy
      kind: Proxy
      compression: { minLength: 1 }
      pools:
        - service: { name: web, port: 80 }
          retryPolicy: again
          memoryCache: { expiration: 10m }
          healthCheck: { uri: /, interval: 2s }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: cached }
spec:
  port: 80
  rules: [{ host: ${cachedHost}, paths: [{ pathPrefix: /, backend: cached }] }]
`;

/** Resolves when all of them are served. */
export async function openSites(space: TestSpace): Promise<LoadTarget[]> {
  await space.ingress('web', 'rollouts.test', 'web');
  await space.apply(manifest);
  await space.kubectl('wait', 'httpserver/cached', '--for=condition=Programmed', '--timeout=60s');
  const address = await proxyAddress();
  const login = { address, host: 'private.rollouts.test', headers: `Authorization: Basic ${btoa('ada:password')}\r\n` };
  await until('it asks for a password', async () => (await askAt(address, login.host)).status === 401);
  return [{ address, host: 'rollouts.test' }, login, { address, host: cachedHost }];
}
