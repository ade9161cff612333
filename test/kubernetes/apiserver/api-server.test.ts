// The basis of this test ring: the real API server accepts our CRDs, and each test has its own isolated namespace.

import { describe, expect, it } from 'vitest';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';

describe('the API server of the ring', () => {
  it('keeps an object of our kinds, including fields that no schema knows', async () => {
    using namespace = await TestNamespace.create();
    await namespace.put('HTTPServer', 'web', { port: 8080, ruels: [] });
    const { spec } = await namespace.get('HTTPServer', 'web');
    expect(spec).toEqual({ port: 8080, ruels: [] });
  });

  it('refuses what a CRD forbids, with a readable message', async () => {
    using namespace = await TestNamespace.create();
    const refused = namespace.put('HTTPServer', 'web', { port: 70_000 });
    await expect(refused).rejects.toThrow(/spec\.port/);
    await expect(refused).rejects.toBeInstanceOf(ApiError);
  });
});
