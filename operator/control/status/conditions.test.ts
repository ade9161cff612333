import { describe, expect, it } from 'vitest';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { AckState, SessionAcks } from '#operator/fleet/publish/acks.ts';
import { type Condition, type ConditionInput, conditionReasons, conditionsOf, conditionTypes } from './conditions.ts';

const object = { kind: 'HTTPServer', namespace: 'default', name: 'web' };
const unit = 'owner/HTTPServer/default/web';
const units = new Map([[unit, 'h1']]);

const session = (change: Partial<SessionAcks> = {}): SessionAcks => ({
  id: 's',
  proxy: 'proxy-1',
  quarantined: false,
  holds: () => true,
  applied: () => 'h1',
  rejected: new Map(),
  ...change,
});

const input = (change: Partial<ConditionInput> = {}): ConditionInput => ({
  generation: 1,
  diagnostics: [],
  units,
  acks: { sessions: [session()] },
  previous: [],
  ...change,
});

const sessions = (...list: SessionAcks[]): { acks: AckState } => ({ acks: { sessions: list } });
const programmed = (conditions: readonly Condition[]): Condition =>
  conditions.find(({ type }) => type === conditionTypes.programmed) as Condition;
const reported = ({ status, reason, message }: Condition): string => `${status} ${reason}: ${message}`;
const refusal = diagnostic('PortInUse', object, 'spec.port', 'port 8080 is in use');
const wasTrue = conditionsOf(input());

describe('conditions', () => {
  it('are all true for the observed generation if there are no findings', () => {
    expect(conditionsOf(input({ generation: 7 }))).toEqual([
      { type: 'Accepted', status: 'True', reason: 'Accepted', message: '', observedGeneration: 7 },
      { type: 'ResolvedRefs', status: 'True', reason: 'ResolvedRefs', message: '', observedGeneration: 7 },
      { type: 'Programmed', status: 'True', reason: 'Programmed', message: '', observedGeneration: 7 },
    ]);
  });

  it('have Accepted false for an error, with its code, path and message, and a count of the other errors', () => {
    const diagnostics = [
      diagnostic('UnknownField', object, 'spec.a', 'no such field'),
      diagnostic('InvalidField', object, 'spec.port', 'port is 0'),
      diagnostic('BackendMissing', object, 'spec.rules[0].paths[0]', 'no backend'),
    ];
    const [accepted, resolved] = conditionsOf(input({ diagnostics }));
    expect(reported(accepted as Condition)).toBe('False InvalidField: spec.port: port is 0 (and 1 more)');
    expect(resolved?.status).toBe('True');
  });

  it('keep Accepted true for a warning, and report it', () => {
    const diagnostics = [diagnostic('UnknownField', object, 'spec.a', 'no such field')];
    expect(reported(conditionsOf(input({ diagnostics }))[0] as Condition)).toBe(
      'True AcceptedWithWarnings: spec.a: no such field',
    );
  });

  it('show an object as accepted but not programmed if the fleet lacks its port, whatever else is found', () => {
    const diagnostics = [diagnostic('PortNotExposed', object, 'spec.port', 'no port 81')];
    const conditions = conditionsOf(input({ diagnostics, units: new Map() }));
    expect(conditions.map(({ status }) => status)).toEqual(['True', 'True', 'False']);
    expect(reported(programmed(conditions))).toBe('False PortNotExposed: spec.port: no port 81');
  });

  it('have ResolvedRefs false for a dangling reference, and leave Accepted alone', () => {
    const diagnostics = [diagnostic('PipelineNotFound', object, 'spec.rules[0].paths[0].backend', 'no p')];
    const [accepted, resolved] = conditionsOf(input({ diagnostics }));
    expect(accepted?.status).toBe('True');
    expect(reported(resolved as Condition)).toBe('False PipelineNotFound: spec.rules[0].paths[0].backend: no p');
  });

  it.each([
    ['nobody is connected', sessions(), 'False NoProxy: No proxy is connected.'],
    [
      'one has not applied it',
      sessions(session(), session({ applied: () => 'h0' })),
      'Unknown Pending: 1 of 2 proxies runs the current version.',
    ],
    [
      'none has applied it',
      sessions(session({ applied: () => undefined })),
      'Unknown Pending: 0 of 1 proxy run the current version.',
    ],
    ['all have applied it', sessions(session(), session()), 'True Programmed: '],
    [
      'one that does not hold it is behind',
      sessions(session(), session({ holds: () => false, applied: () => undefined })),
      'True Programmed: ',
    ],
    [
      'one in quarantine is behind',
      sessions(session(), session({ quarantined: true, applied: () => 'h0' })),
      'True Programmed: ',
    ],
    [
      'all are in quarantine',
      sessions(session({ quarantined: true })),
      'False NoProxy: No proxy has acknowledged the last change within 10 s.',
    ],
    [
      'one that answers needs it not, and one that does is in quarantine',
      sessions(session({ holds: () => false }), session({ quarantined: true })),
      'False Unused: Not in use: no route refers to this object.',
    ],
    [
      'one of two rejects it',
      sessions(session(), session({ rejected: new Map([[unit, [refusal]]]) })),
      'False PortInUse: spec.port: port 8080 is in use (1 of 2 proxies)',
    ],
    [
      'one in quarantine rejects it',
      sessions(session(), session({ quarantined: true, rejected: new Map([[unit, [refusal]]]) })),
      'True Programmed: ',
    ],
    [
      'another unit is rejected',
      sessions(session({ rejected: new Map([['rule/x/0', [refusal]]]) })),
      'True Programmed: ',
    ],
  ])('set Programmed correctly when %s', (_, acks, expected) => {
    expect(reported(programmed(conditionsOf(input(acks))))).toBe(expected);
  });

  it('have Programmed false, with a reason, if there is nothing to run', () => {
    const nothing = { units: new Map<string, string>() };
    expect(programmed(conditionsOf(input(nothing))).reason).toBe('Unused');
    const diagnostics = [diagnostic('InvalidField', object, 'spec.port', 'port is 0')];
    expect(programmed(conditionsOf(input({ ...nothing, diagnostics }))).reason).toBe('Refused');
  });

  it.each([
    ['lost', sessions()],
    ['silent', sessions(session({ quarantined: true }))],
    ['joining', sessions(session(), session({ applied: () => undefined }))],
    ['behind', sessions(session({ applied: () => 'h0' }))],
    ['without the unit', sessions(session({ holds: () => false }))],
  ])('keep Programmed true within a generation when sessions are %s', (_, acks) => {
    const again = conditionsOf(input({ ...acks, previous: wasTrue }));
    expect(programmed(again)).toEqual(programmed(wasTrue));
    expect(programmed(conditionsOf(input({ ...acks, previous: wasTrue, generation: 2 }))).status).not.toBe('True');
  });

  it('turn Programmed false on a rejection and true again on acks, within a generation', () => {
    const rejected = conditionsOf(
      input({ ...sessions(session({ rejected: new Map([[unit, [refusal]]]) })), previous: wasTrue }),
    );
    expect(programmed(rejected).status).toBe('False');
    expect(programmed(conditionsOf(input({ previous: rejected }))).status).toBe('True');
  });

  it('report a rejection even if it has no findings', () => {
    const conditions = conditionsOf(input(sessions(session({ rejected: new Map([[unit, []]]) }))));
    expect(reported(programmed(conditions))).toBe('False BuildFailed: The proxy gave no reason. (1 of 1 proxy)');
  });
});

it('the types reject a reason in place of a condition type, and a plain string as a reason', () => {
  const about = { status: 'True', message: '', observedGeneration: 1 } as const;
  const { accepted } = conditionTypes;
  // @ts-expect-error -- the compiler is what is tested
  const mixed: Condition = { ...about, type: conditionReasons.accepted, reason: conditionReasons.accepted };
  // @ts-expect-error -- the compiler is what is tested
  const free: Condition = { ...about, type: accepted, reason: 'Accepted' };
  expect([mixed.type, free.reason]).toEqual([accepted, conditionReasons.accepted]);
});
