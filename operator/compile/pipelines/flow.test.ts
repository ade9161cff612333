import { describe, expect, it } from 'vitest';
import { allNodes } from '#proxy/common/contract/units/flow.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { pipelineSchema } from '#operator/resources/pipeline/pipeline.ts';
import { compileFlow } from './flow.ts';

/** Compiles a flow of `node` and the filter `sorry`. The filter `call` has the given kind. */
function compiled(kind: string, node: object) {
  const filters = [{ name: 'sorry', kind: 'Fallback' }];
  const { flow } = pipelineSchema.parse({ flow: [node, { filter: 'sorry' }], filters });
  const results = new Map([
    ['call', filterSchemas.get(kind) ?? null],
    ['sorry', null],
  ]);
  const object = { kind: 'Pipeline', namespace: 'default', name: 'p', generation: 1 };
  const made = compileFlow(flow, results, { object, path: 'flow', values: new Map() });
  return {
    jumps: allNodes(made.flow).find(({ filter }) => filter === 'call')?.jumpIf,
    findings: made.diagnostics.map(({ code, path }) => `${code} ${path}`),
  };
}

describe('`unavailable` in jumpIf', () => {
  const call = { filter: 'call', jumpIf: { unavailable: 'END' } };
  const ofWebSockets = { internalError: 'END', serverError: 'END', timeout: 'END' };
  const ofProxy = { ...ofWebSockets, failureCode: 'END', shortCircuited: 'END' };

  it.each([
    ['a Proxy', 'Proxy', call, ofProxy],
    ['a WebSocketProxy', 'WebSocketProxy', call, ofWebSockets],
    ['a step, without its refusals', 'Proxy', { ...call, namespace: 'a', request: { path: '/' } }, ofProxy],
    ['a node of a branch', 'Proxy', { parallel: { branches: [[{ ...call, namespace: 'a' }]] } }, ofProxy],
  ])('stands for the failures of %s', (_title, kind, node, jumps) => {
    expect(compiled(kind, node)).toEqual({ jumps, findings: [] });
  });

  it.each([
    { timeout: 'sorry', unavailable: 'END' },
    { unavailable: 'END', timeout: 'sorry' },
  ])('yields to the named result in %j', (jumpIf) => {
    expect(compiled('Proxy', { ...call, jumpIf }).jumps).toEqual({ ...ofProxy, timeout: 'sorry' });
  });

  it('stays an ordinary result of a filter that declares one with this name', () => {
    expect(compiled('ConsumerAuth', call)).toEqual({ jumps: call.jumpIf, findings: [] });
  });

  it.each(['GRPCProxy', 'ForwardAuth', 'Validator'])('is refused for a %s', (kind) => {
    expect(compiled(kind, call).findings).toEqual(['UnknownResult flow[0].jumpIf.unavailable']);
  });

  it('reports a wrong target once, where it is written', () => {
    const { findings } = compiled('Proxy', { ...call, jumpIf: { unavailable: 'sory' } });
    expect(findings).toEqual(['InvalidJumpTarget flow[0].jumpIf.unavailable']);
  });
});
