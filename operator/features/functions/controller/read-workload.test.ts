import { describe, expect, it } from 'vitest';
import { readWorkload } from './read-workload.ts';

const metadata = { name: 'f-00001', resourceVersion: '1', generation: 2 };
const container = (fields: object) => ({ containerStatuses: [{ name: 'function', image: 'shop:1', ...fields }] });
const waiting = (reason: string) => ({ state: { waiting: { reason, message: 'details' } } });
const condition = (type: string, status: string, reason: string, message = '') => ({
  conditions: [{ type, status, reason, message }],
});

describe('why a workload is not ready', () => {
  it.each([
    ['Pod', container(waiting('ContainerCreating')), undefined],
    ['Pod', container(waiting('ImagePullBackOff')), 'ImagePullFailed'],
    ['Pod', container(waiting('CreateContainerConfigError')), 'ConfigMissing'],
    ['Pod', container({ ...waiting('CrashLoopBackOff'), lastState: { terminated: { exitCode: 1 } } }), 'CrashLoop'],
    ['Pod', container({ ready: true, lastState: { terminated: { exitCode: 1 } } }), undefined],
    ['Pod', condition('PodScheduled', 'False', 'Unschedulable'), 'Unschedulable'],
    ['Deployment', condition('ReplicaFailure', 'True', 'FailedCreate', 'exceeded quota: pods'), 'QuotaExceeded'],
    ['Deployment', condition('ReplicaFailure', 'True', 'FailedCreate', 'violates PodSecurity'), 'PodRefused'],
    ['Deployment', condition('Progressing', 'False', 'ProgressDeadlineExceeded'), 'ProgressDeadlineExceeded'],
    ['KnativeService', { observedGeneration: 1, ...condition('Ready', 'False', 'RevisionFailed') }, undefined],
    ['KnativeService', { observedGeneration: 2, ...condition('Ready', 'False', 'no reason') }, 'KnativeNotReady'],
  ] as const)('%s with %j: %s', (kind, status, reason) => {
    expect(readWorkload(kind, { metadata, status }).problem?.reason).toBe(reason);
  });

  it('stays the same while the kubelet retries a pull', () => {
    const [first, second] = ['ErrImagePull', 'ImagePullBackOff'].map(
      (reason) => readWorkload('Pod', { metadata, status: container(waiting(reason)) }).problem,
    );
    expect(first).toEqual(second);
  });
});
