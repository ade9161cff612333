import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadAll } from 'js-yaml';
import { expect, it } from 'vitest';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { bundleCommand } from './bundle.ts';

it('prints the values that a folder means, and for other programs those that kubectl would read', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'bundle-'));
  const text = `apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: app }
spec:
  data: { beta: on }
  filters: [{ name: proxy, kind: Proxy, pools: [{ servers: [{ url: 'http://a.test' }], setUpstreamHost: yes }] }]
---
apiVersion: v1
kind: Pod
metadata: { name: app }
spec: { hostNetwork: no, volumes: [{ name: keys, secret: { defaultMode: 0644 } }] }
`;
  await writeFile(join(folder.path, 'all.yaml'), text);
  const { out } = await runCommand(bundleCommand, [folder.path, '-n', 'apps']);
  expect(loadAll(out)).toMatchObject([
    {
      metadata: { namespace: 'apps' },
      spec: { data: { beta: 'on' }, filters: [{ pools: [{ setUpstreamHost: true }] }] },
    },
    { spec: { hostNetwork: false, volumes: [{ secret: { defaultMode: 0o644 } }] } },
  ]);
});
