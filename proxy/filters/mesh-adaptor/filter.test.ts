import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { meshAdaptor } from './filter.ts';
import { meshAdaptorSchema } from './schema.ts';

const serviceCanaries = [
  { filter: { urls: [{ url: { exact: '/keep' } }] }, header: {} },
  { filter: { urls: [{ url: { prefix: '/b' } }] }, header: { set: { 'X-Colour': 'beta' } } },
  { filter: { urls: [{ url: { regex: '[kb]' } }] }, header: { set: { 'X-Colour': 'alpha' } } },
];

describe('MeshAdaptor', () => {
  it.each([
    ['/b', 'beta'],
    ['/ab', 'alpha'],
    ['/keep', undefined],
    ['/none', undefined],
  ])('applies only the first entry that matches %s', (path, colour) => {
    const run = new FilterBench(meshAdaptor, { serviceCanaries }).send(path);
    expect([run.result, run.ctx.request?.headers.get('x-colour') ?? undefined]).toEqual(['', colour]);
  });

  it('refuses a share without its size', () => {
    const spec = meshAdaptorSchema.spec.parse({ serviceCanaries: [{ filter: { policy: 'random' }, header: {} }] });
    expect(meshAdaptorSchema.check?.(spec)).toEqual([
      ['serviceCanaries[0].filter.permil', expect.stringContaining('requires `permil`')],
    ]);
  });
});
