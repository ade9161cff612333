// Without `opa`. test/integration/filters/rego.slow.test.ts has the tests with it.

import { afterEach, expect, it, vi } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { compilePolicies } from './rego/compiled-policies.ts';
import { compile } from '#test/support/extensions.ts';

afterEach(() => void vi.unstubAllEnvs());

it('reports a missing opa program for files, but not for a cluster, whose operator may have one', async () => {
  vi.stubEnv('PATH', import.meta.dirname);
  const object = rawObject('Pipeline', 'web', { filters: [{ name: 'p', kind: 'OPAFilter', policy: 'package http' }] });
  const findings = async (ofCluster: boolean) => {
    const events = await compilePolicies([object], ofCluster);
    const files = events.flatMap((event) => (event.type === 'upsert' ? [event.object] : []));
    return [...compile([object, ...files]).diagnostics.values()].flat();
  };
  expect(await findings(false)).toMatchObject([
    {
      code: 'PolicyNotCompiled',
      path: 'spec.filters[0].policy',
      message: expect.stringContaining('install Open Policy Agent'),
    },
  ]);
  expect(await findings(true)).toEqual([]);
});
