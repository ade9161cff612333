import { expect, it } from 'vitest';
import { globalFilter, ourClass } from '#test/support/fixtures/attached.ts';
import { render } from '#test/support/kubernetes/chart.ts';

it('renders a GlobalFilter without a cluster, and as a hook only if it has no targets', async () => {
  const rendering = await render({ extraObjects: [globalFilter('login', [ourClass]), globalFilter('named', [])] });
  const hooks = rendering
    .all('GlobalFilter')
    .map(({ metadata }) => [metadata.name, metadata.annotations?.['helm.sh/hook']]);
  expect(hooks).toEqual([
    ['login', undefined],
    ['named', 'post-install,post-upgrade,post-rollback'],
  ]);
});
