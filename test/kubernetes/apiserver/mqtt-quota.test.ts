import { readFileSync } from 'node:fs';
import { loadAll } from 'js-yaml';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { ClusterCatalogue } from '#test/support/kubernetes/cluster-catalogue.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';

const named = z.looseObject({ apiVersion: z.string(), kind: z.string(), metadata: z.object({ name: z.string() }) });

it('config/mqtt-quota lets a tenant have one MQTTProxy with low limits', async () => {
  using tenant = await TestNamespace.create();
  using other = await TestNamespace.create();
  const catalogue = new ClusterCatalogue(tenant.client);
  const text = readFileSync(new URL('../../../config/mqtt-quota/mqtt-quota.yaml', import.meta.url), 'utf8');
  for (const object of loadAll(text)) await catalogue.apply(named.parse(object));
  const metadata = { name: tenant.name, labels: { 'easegress.megaease.com/mqtt-quota': 'true' } };
  await catalogue.apply({ apiVersion: 'v1', kind: 'Namespace', metadata });

  const put = (spec: Record<string, unknown>, name = 'broker') => tenant.put('MQTTProxy', name, spec);
  const sessions = { maxBytes: 1_000_000, maxCount: 100 };
  const modest = { sessions, retained: { maxBytes: 1_000_000 }, maxPacketSize: 65_536 };
  await vi.waitFor(() => expect(put({})).rejects.toThrow('sessions.maxBytes'), { timeout: 30_000, interval: 200 });
  await put(modest);
  await expect(put(modest, 'second')).rejects.toThrow('one MQTTProxy');
  await expect(put({ ...modest, sessions: { ...sessions, maxCount: 5001 } })).rejects.toThrow('sessions.maxCount');
  await expect(put({ ...modest, retained: { maxCount: 1 } })).rejects.toThrow('retained.maxBytes');
  await expect(put({ ...modest, maxPacketSize: 1_000_000 })).rejects.toThrow('maxPacketSize');
  await other.put('MQTTProxy', 'large', {});
});
