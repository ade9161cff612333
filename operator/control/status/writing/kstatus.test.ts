import { describe, expect, it } from 'vitest';
import { kinds } from '#operator/startup/extensions.ts';
import type { Condition } from '../conditions.ts';
import { withKstatus } from './kstatus.ts';
import { conditionsBody } from './status-body.ts';

/** From `Type Status Reason, …`. */
const parse = (text: string): Condition[] =>
  text.split(', ').map((each) => {
    const [type, status, reason] = each.split(' ');
    return { type, status, reason, message: '', observedGeneration: 1 } as Condition;
  });

it.each([
  ['Programmed True Programmed', 'Programmed True Programmed'],
  ['Programmed False Unused', 'Programmed False Unused'],
  ['Ready False Unused', 'Ready True Unused'],
  ['Active False ScaledToZero, ResourcesReady False Stopped, Ready False Stopped', 'Ready True Stopped'],
  ['Programmed Unknown Pending', 'Reconciling True Pending'],
  ['Programmed False NoProxy', 'Reconciling True NoProxy'],
  ['ResolvedRefs False SecretInvalid, Programmed False Refused', 'Reconciling True SecretInvalid'],
  ['Ready False CertificateNotIssued', 'Reconciling True CertificateNotIssued'],
  ['ResourcesReady False Unschedulable', 'Reconciling True Unschedulable'],
  ['Accepted False InvalidField, ResolvedRefs False PipelineNotFound', 'Stalled True InvalidField'],
  ['Programmed False InputUnread', 'Reconciling True InputUnread'],
  ['Accepted False TargetNotFound', 'Reconciling True TargetNotFound'],
  ['Programmed False PortNotExposed', 'Stalled True PortNotExposed'],
  ['Programmed Unknown Pending, ResourcesReady False CrashLoop', 'Stalled True CrashLoop'],
])('the conditions %s end with %s', (conditions, last) => {
  expect(withKstatus(parse(conditions)).slice(-1)).toEqual(parse(last));
});

it('does not wait for a ServiceMesh without sidecars', () => {
  const conditions = parse('Programmed False NoProxy');
  expect(withKstatus(conditions, kinds.get('ServiceMesh'))).toEqual(conditions);
});

describe.each(['HTTPServer', 'Pipeline'])('observedGeneration of a %s', (kind) => {
  const conditions = parse('Programmed True Programmed');
  const about = { kind: kinds.get(kind), className: 'easegress', now: 0 };
  const { observedGeneration, ...older } = conditionsBody(conditions, { ...about, present: {} }) ?? {};

  it('is written with the conditions, and in place of the default', () => {
    expect(observedGeneration).toBe(1);
    const present = { ...older, observedGeneration: 0 };
    expect(conditionsBody(conditions, { ...about, present })).toEqual({ ...older, observedGeneration });
  });

  it('causes no write to a stored status without that field', () => {
    expect(conditionsBody(conditions, { ...about, present: older })).toBeNull();
  });
});

it('overrules the Reconciling of a class whose proxies do not run a shared object', () => {
  const theirs = withKstatus(parse('Programmed False NoProxy'));
  const present = { classes: [{ className: 'other', conditions: theirs }], conditions: theirs };
  const about = { kind: kinds.get('Pipeline'), className: 'easegress', now: 0, present };
  expect(conditionsBody(parse('Programmed True Programmed'), about)?.['conditions']).toMatchObject([
    { type: 'Programmed', status: 'True' },
    { type: 'Reconciling', status: 'False' },
  ]);
});
