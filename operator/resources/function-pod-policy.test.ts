import { describe, expect, it } from 'vitest';
import { podFaults, type PodFields } from './function-pod-policy.ts';

describe('the Pods of a function', () => {
  it('may have ordinary volumes, a listed ServiceAccount and a restricted security context', () => {
    const fields = {
      serviceAccountName: 'reader',
      volumes: [
        { name: 'a', emptyDir: {} },
        { name: 'b', projected: { sources: [{ secret: { name: 'key' } }] } },
      ],
      securityContext: { runAsNonRoot: true, privileged: false, capabilities: { drop: ['ALL'] } },
      knative: { annotations: { 'autoscaling.knative.dev/window': '10s' } },
    };
    expect(podFaults(fields, ['reader'])).toEqual([]);
  });

  it.each<[string, PodFields]>([
    ['spec.serviceAccountName', { serviceAccountName: 'admin' }],
    ['spec.volumes[0].hostPath', { volumes: [{ name: 'a', hostPath: { path: '/data' } }] }],
    ['spec.volumes[0].csi', { volumes: [{ name: 'a', emptyDir: {}, csi: {} }] }],
    [
      'spec.volumes[0].projected.sources[0].serviceAccountToken',
      { volumes: [{ name: 'a', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } }] },
    ],
    ['spec.securityContext.privileged', { securityContext: { privileged: true } }],
    ['spec.securityContext.capabilities', { securityContext: { capabilities: { add: ['SYS_ADMIN'] } } }],
    ['spec.securityContext.seccompProfile', { securityContext: { seccompProfile: { type: 'Unconfined' } } }],
    ['spec.securityContext.procMount', { securityContext: { procMount: 'Unmasked' } }],
    ['spec.knative.annotations', { knative: { annotations: { 'sidecar.istio.io/userVolume': '{}' } } }],
  ])('are refused for %s', (path, fields) => {
    expect(podFaults(fields, ['reader']).map((fault) => fault.path)).toEqual([path]);
  });
});
