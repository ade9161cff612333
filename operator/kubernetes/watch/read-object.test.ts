import { expect, it } from 'vitest';
import { ingressKind } from '#operator/dialects/ingress/resources/ingress.ts';
import { pipelineKind } from '#operator/resources/pipeline/pipeline.ts';
import { serviceKind } from '#operator/resources/builtin/service.ts';
import { readKept } from './read-object.ts';

it("keeps only this product's status managers from the managed fields of an object that gets a status", () => {
  const managedFields = [
    { manager: 'kubectl', operation: 'Apply', fieldsV1: { 'f:spec': {} } },
    { manager: 'easegress/edge', operation: 'Apply', subresource: 'status', fieldsV1: {} },
    { manager: 'easegress/other', operation: 'Update', subresource: 'status', fieldsV1: {} },
    { manager: 'easegress/edge', operation: 'Apply', fieldsV1: {} },
    { manager: 'nginx', operation: 'Apply', subresource: 'status', fieldsV1: {} },
    'x',
  ];
  const metadata = { name: 'shop', namespace: 'default', uid: 'u', resourceVersion: '7', managedFields };
  const { observed, raw } = readKept(ingressKind, { metadata, spec: {}, status: { a: 1 } });
  expect(observed).toEqual({ uid: 'u', version: '7', status: { a: 1 }, managers: ['easegress/edge'] });
  expect(JSON.stringify(raw)).not.toContain('managedFields');
  const { managedFields: _none, ...plain } = metadata;
  expect(readKept(ingressKind, { metadata: plain }).observed?.managers).toEqual([]);
  expect(readKept(serviceKind, { metadata }).observed).toBeNull();
});

it('truncates values nested deeper than any schema, so that no reader overflows the stack', () => {
  const metadata = { name: 'deep', namespace: 'default', resourceVersion: '7' };
  const nested = (levels: number): unknown => JSON.parse(`${'{"a":'.repeat(levels)}1${'}'.repeat(levels)}`);
  const { raw } = readKept(pipelineKind, { metadata, spec: { filters: [], deep: nested(9_900) } });
  expect(JSON.stringify(raw.spec)).toBe(`{"filters":[],"deep":${'{"a":'.repeat(255)}null${'}'.repeat(255)}}`);
  const sound = { deep: nested(100) };
  expect(readKept(pipelineKind, { metadata, spec: sound }).raw.spec).toBe(sound);
});

it('names the manager that wrote the object last, other than its status', () => {
  const managedFields = [
    { manager: 'helm', time: '2026-03-02T10:05:00Z' },
    { manager: 'kubectl-edit', time: '2026-03-02T10:00:00Z' },
    { manager: 'easegress/edge', time: '2026-03-02T10:05:01Z', subresource: 'status' },
  ];
  const metadata = { name: 'shop', namespace: 'default', resourceVersion: '7', managedFields };
  expect(readKept(ingressKind, { metadata }).raw.lastWrite).toEqual(managedFields[0]);
  managedFields.push({ manager: 'argocd', time: '2026-03-02T10:05:00Z' });
  expect(readKept(ingressKind, { metadata }).raw.lastWrite?.manager).toBe('');
});
