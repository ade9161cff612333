// The tests supply the facts directly, so that no case needs certificates, Services or classes.

import { describe, expect, it } from 'vitest';
import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import type { GatewayFacts, ListenerFacts } from '../compile/facts.ts';
import type { SessionAcks } from '#operator/fleet/publish/acks.ts';
import { type StatusTable } from '#operator/control/status/status.ts';
import { type GatewayAddresses, gatewayApiWrite } from './desired.ts';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { createStatusTable } from '#test/support/extensions.ts';

const object = rawObject('Gateway', 'edge', {});
const key = 'Gateway/default/edge';
const listener = (name: string): ListenerFacts => ({ name, supportedKinds: [], attachedRoutes: 0, unit: name });

function tableOf(given: Partial<GatewayFacts>): StatusTable {
  const table = createStatusTable(() => 0);
  const facts: GatewayFacts = { kind: 'gateway', ownAddresses: true, listeners: [listener('a')], ...given };
  const delta = { upserts: [], removes: [], diagnostics: new Map(), facts: new Map([[key, facts]]) };
  table.update({ objects: [{ type: 'upsert', object }], delta });
  return table;
}

function ack(table: StatusTable, unit: string, rejected: readonly string[] = []): void {
  const findings = [diagnostic('BuildFailed', object, '', 'the port is in use')];
  const session: SessionAcks = {
    id: '1',
    proxy: 'proxy',
    quarantined: false,
    holds: () => true,
    applied: (name) => (rejected.includes(name) ? undefined : 'inputs'),
    rejected: new Map(rejected.map((name) => [name, findings])),
  };
  table.update({ acks: { sessions: [session] }, acked: [unit] });
}

function written(table: StatusTable, given: Partial<GatewayAddresses> = {}) {
  const status = table.all.get(key);
  if (status === undefined) throw new Error('the Gateway has no status');
  const ownAddresses = {
    addressesOf: () => [{ ip: '192.0.2.1' }],
    clusterIpsOf: () => ['10.96.0.7'],
    faultOf: () => null,
    onChange: () => () => undefined,
  };
  const deps = { controllerName: 'ours', sharedAddresses: [], listsFeatures: true, now: 0 };
  const write = gatewayApiWrite(
    status,
    { status: {}, owned: false },
    { ...deps, ownAddresses: { ...ownAddresses, ...given } },
  );
  const programmed = [write?.body, ...mappingsIn(write?.body?.['listeners'])].map((holder) => {
    const found = mappingsIn(holder?.['conditions']).find(({ type }) => type === 'Programmed');
    return `${String(found?.['status'])} ${String(found?.['reason'])}`;
  });
  return { programmed, doubt: write?.doubt, conditions: mappingsIn(write?.body?.['conditions']) };
}

describe('Programmed of a Gateway', () => {
  it('follows the ack of a port that does not name the Gateway as an origin', () => {
    const table = tableOf({});
    expect(written(table)).toMatchObject({ programmed: ['False Pending', 'False Pending'], doubt: 'missing' });
    ack(table, 'a');
    expect(written(table)).toMatchObject({ programmed: ['True Programmed', 'True Programmed'], doubt: 'none' });
  });

  it('is false only for the listener whose port a proxy rejects, until all are rejected', () => {
    const table = tableOf({ listeners: [listener('a'), listener('b')] });
    ack(table, 'b', ['b']);
    expect(written(table).programmed).toEqual(['True Programmed', 'True Programmed', 'False Invalid']);
    ack(table, 'a', ['a', 'b']);
    expect(written(table).programmed).toEqual(['False Invalid', 'False Invalid', 'False Invalid']);
    expect(written(table).conditions[2]?.['message']).toContain('the port is in use');
  });

  it('needs an address of its own', () => {
    const table = tableOf({});
    ack(table, 'a');
    expect(written(table, { addressesOf: () => [] })).toMatchObject({
      programmed: ['False AddressNotAssigned', 'True Programmed'],
      doubt: 'pending',
    });
  });

  it('needs a cluster IP if the Gateway requests one, and says so whatever keeps the Service from getting it', () => {
    const table = tableOf({ addressRequests: [{ value: '', routability: 'Cluster' }] });
    ack(table, 'a');
    expect(written(table, { addressesOf: () => [] }).programmed[0]).toBe('True Programmed');
    const faultOf = () => ({ reason: 'NoResources', message: 'not in the range' }) as const;
    expect(written(table, { clusterIpsOf: () => [], faultOf }).conditions.slice(2)).toMatchObject([
      { type: 'Programmed', status: 'False', reason: 'AddressNotAssigned', message: 'not in the range' },
      { type: 'AddressesAssigned', status: 'False', reason: 'NotAssigned' },
    ]);
  });

  it('reports why there is no Service, rather than that it is pending', () => {
    const unserved = { reason: 'Pending', message: 'no Service yet' } as const;
    const table = tableOf({ unserved, listeners: [{ ...listener('a'), unit: null }] });
    expect(written(table)).toMatchObject({ programmed: ['False Pending', 'False Pending'], doubt: 'pending' });
    const faultOf = () => ({ reason: 'AddressNotUsable', message: 'not allowed' }) as const;
    expect(written(table, { faultOf })).toMatchObject({
      programmed: ['False AddressNotUsable', 'False Pending'],
      doubt: 'none',
    });
  });

  it('is false if the only listener has no certificate, although the Gateway is accepted', () => {
    const unresolved = { reason: 'InvalidCertificateRef', message: 'no such Secret' } as const;
    const table = tableOf({ insecureFrontend: true, listeners: [{ ...listener('a'), unit: null, unresolved }] });
    expect(written(table).conditions).toMatchObject([
      { type: 'Accepted', status: 'True' },
      { type: 'ResolvedRefs', reason: 'ListenersNotResolved', message: 'Listener a: no such Secret' },
      { type: 'Programmed', status: 'False', reason: 'Invalid' },
      { type: 'InsecureFrontendValidationMode', status: 'True', reason: 'ConfigurationChanged' },
    ]);
  });
});
