import { describe, expect, it } from 'vitest';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import {
  buildPipeline,
  type PipelineText,
  pipelineText,
  scriptedFilter,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import type { FilterDefinition, PipelineRequest } from '../filter.ts';

/** Runs a flow of filters that are named after their roles, and returns the request as each of them saw it. */
function seenIn(
  flow: NonNullable<PipelineText['flow']>,
  sent: Partial<PipelineRequest> = {},
  after: string[] = [],
): string[] {
  const seen: string[] = [];
  const kindOf = (kind: string, role: NonNullable<FilterSchema['role']>): FilterDefinition => ({
    schema: { ...scriptedFilter({}).schema, kind, role, ...(kind === 'cors' && { answers: ['other'] }) },
    create: () => ({
      ...(kind === 'reader' && { readsResponse: (namespace: string, own: string) => namespace === own }),
      handle({ request }) {
        if (kind === 'ranger') request?.headers.set('Range', 'bytes=9-');
        else if (kind !== 'reader')
          seen.push(`${kind}: ${request?.method} ${request?.headers.values.join(' ')}`.trim());
        return '';
      },
    }),
  });
  const roles = {
    guard: 'guard',
    adaptor: 'adaptor',
    ranger: 'adaptor',
    reader: 'adaptor',
    proxy: 'forwarder',
    cors: 'responder',
  } as const;
  const deps = new TestDeps(...Object.entries(roles).map(([kind, role]) => kindOf(kind, role)));
  const filters = Object.keys(roles).map((name) => ({ name, kind: name }));
  const headers = HeaderList.of(['Range', 'bytes=1-'], ['If-Match', '"a"']);
  const ctx = testContext(testRequest('/', { method: 'HEAD', version: '1.1', headers, ...sent }));
  if (after.length > 0) ctx.laterReaders = buildPipeline(pipelineText({ filters, flow: nodes(...after) }), deps).nodes;
  buildPipeline(pipelineText({ filters, flow }), deps).run(ctx, () => {});
  return seen;
}

const nodes = (...names: string[]) => names.map((filter) => ({ filter }));
const asSent = 'HEAD bytes=1- "a"';

describe('a request whose response a filter reads', () => {
  it('is changed after guards, and before the adaptors that may sign it', () => {
    expect(seenIn(nodes('guard', 'adaptor', 'proxy', 'reader'))).toEqual([
      `guard: ${asSent}`,
      'adaptor: GET',
      'proxy: GET',
    ]);
    expect(seenIn(nodes('adaptor', 'guard', 'proxy', 'reader'))).toEqual([
      `adaptor: ${asSent}`,
      `guard: ${asSent}`,
      'proxy: GET',
    ]);
  });

  it('is changed for a reader in the pipeline that follows', () => {
    expect(seenIn(nodes('proxy'), {}, ['reader'])).toEqual(['proxy: GET']);
  });

  it('stays unchanged at a filter that only responds with a result of its own', () => {
    expect(seenIn(nodes('cors'), {}, ['reader'])).toEqual([`cors: ${asSent}`]);
    expect(seenIn(nodes('cors', 'reader', 'proxy'))).toEqual([`cors: ${asSent}`, `proxy: ${asSent}`]);
  });

  it('keeps a range that an adaptor sets', () => {
    expect(seenIn(nodes('ranger', 'proxy', 'reader'))).toEqual(['proxy: GET bytes=9-']);
  });

  it('keeps the conditions of a write', () => {
    expect(seenIn(nodes('proxy', 'reader'), { method: 'PUT' })).toEqual(['proxy: PUT bytes=1- "a"']);
  });

  it('stays as a filter has built it', () => {
    expect(seenIn(nodes('proxy', 'reader'), { version: undefined })).toEqual([`proxy: ${asSent}`]);
  });

  it.each([
    ['runs before the server is asked', nodes('reader', 'proxy')],
    ['only runs after a failure', [{ filter: 'proxy', jumpIf: { failed: 'reader', '': 'END' } }, { filter: 'reader' }]],
    ['reads another namespace', [{ filter: 'proxy' }, { filter: 'reader', namespace: 'other' }]],
  ])('stays unchanged if the reader %s', (_, flow) => {
    expect(seenIn(flow)).toEqual([`proxy: ${asSent}`]);
  });
});
