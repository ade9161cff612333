import { describe, expect, it } from 'vitest';
import { podFaults } from './pod-policy.ts';
import { readFunction, templateOf } from './read-function.ts';

function read(fields: object) {
  const { value } = readFunction({ runtime: 'knative', image: 'shop', ...fields }, 'shop');
  if (value === null) throw new Error('the function is unreadable');
  return value;
}

describe('the Pods of a function', () => {
  it('may have a listed ServiceAccount and a restricted security context', () => {
    const spec = read({
      serviceAccountName: 'reader',
      securityContext: { runAsNonRoot: true, capabilities: { drop: ['ALL'], add: ['NET_BIND_SERVICE'] } },
      knative: { annotations: { 'autoscaling.knative.dev/window': '10s' } },
    });
    expect([spec.refused, podFaults(spec, ['reader'])]).toEqual([false, []]);
  });

  it.each([
    ['spec.serviceAccountName', { serviceAccountName: 'admin' }],
    [
      'spec.volumes[0].projected.sources[0].serviceAccountToken',
      { volumes: [{ name: 'a', projected: { sources: [{ serviceAccountToken: {} }] } }] },
    ],
    ['spec.securityContext.capabilities', { securityContext: { capabilities: { add: ['SYS_ADMIN'] } } }],
    ['spec.securityContext.seccompProfile', { securityContext: { seccompProfile: { type: 'Localhost' } } }],
    ['spec.knative.annotations', { knative: { annotations: { 'sidecar.istio.io/userVolume': '{}' } } }],
  ])('are refused for %s', (path, fields) => {
    expect(podFaults(read(fields), ['reader']).map((fault) => fault.path)).toEqual([path]);
  });

  it.each([
    ['hostPath', { volumes: [{ name: 'a', hostPath: { path: '/data' } }] }],
    ['hostPath', { volumes: [{ name: 'a', emptyDir: {}, hostPath: { path: '/data' } }] }],
    ['privileged', { securityContext: { privileged: true } }],
    ['Unconfined', { securityContext: { seccompProfile: { type: 'Unconfined' } } }],
    ['hostNetwork', { hostNetwork: true }],
  ])('never get %s', (word, fields) => {
    expect(JSON.stringify(templateOf(read(fields)))).not.toContain(word);
  });
});
