import { describe, expect, it } from 'vitest';
import { diagnostic, type DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import { noAcks } from '#operator/fleet/publish/acks.ts';
import { conditionsOf } from '#operator/control/status/conditions.ts';
import { knativeStatus } from './status.ts';

const object = { kind: 'KnativeIngress', namespace: 'shop', name: 'web' };
const gateway = { className: 'ours', publicHost: 'public.edge.svc', privateHost: 'private.edge.svc' };

function statusOf({ generation = 1, codes = [] as DiagnosticCode[], everywhere = false, present = {}, of = gateway }) {
  const diagnostics = codes.map((code) => diagnostic(code, object, 'spec', 'text'));
  const units = new Map([['rule', 'inputs']]);
  const conditions = conditionsOf({ generation, diagnostics, units, acks: noAcks, previous: [] });
  return knativeStatus({ object, conditions, diagnostics }, { gateway: of, everywhere, present, now: 0 });
}

const ready = statusOf({ everywhere: true }).body ?? {};

describe('the status of a Knative Ingress', () => {
  it('stays ready without a write while no proxy is connected, as after a restart', () => {
    expect(statusOf({ present: ready })).toMatchObject({ ready: 'True', body: null });
  });

  it('does not carry Ready over to another generation, or from another controller', () => {
    expect(statusOf({ present: ready, generation: 2 }).ready).toBe('Unknown');
    expect(statusOf({ present: ready, of: { ...gateway, privateHost: 'other.edge.svc' } }).ready).toBe('Unknown');
  });

  it.each([
    [['ServiceNotFound'], 'Unknown', 'ServiceNotFound', 'True'],
    [['ServiceNotFound', 'DomainConflict'], 'False', 'DomainConflict', 'True'],
    [['InvalidField'], 'False', 'InvalidField', 'False'],
  ] as const)('ends Ready with %j', (codes, status, reason, configured) => {
    expect(statusOf({ codes: [...codes], everywhere: true, present: ready }).body?.['conditions']).toMatchObject([
      { type: 'LoadBalancerReady', status, reason },
      { type: 'NetworkConfigured', status: configured },
      { type: 'Ready', status, reason },
    ]);
  });
});
