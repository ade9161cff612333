// The mesh in the chart: its permissions and its webhook only exist when it is enabled.

import { expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { readSidecarSettings } from '#proxy/features/mesh/sidecar/settings.ts';
import { render, type Values } from '#test/support/kubernetes/chart.ts';

async function settingsOf(values: Values) {
  return readOperatorSettings((await render(values)).workload('operator').args.slice(1), {});
}

it('is off by default', async () => {
  expect((await render()).text).not.toMatch(/--mesh|mutatingwebhook/i);
});

it('gives sidecars the image and connect policy of the proxies, and passes variables on as written', async () => {
  const extraEnv = [{ name: 'A', value: '$(POD_NAME)' }];
  const values = { mesh: { enabled: true, sidecar: { extraEnv } }, proxy: { allowUpstreams: ['10.1.0.0/16'] } };
  const { mesh, meshSidecar } = await settingsOf({ ...values, image: { tag: 'own' } });
  expect(mesh).toBe(true);
  expect(meshSidecar).toMatchObject({
    operator: 'easegress-operator.gateway.svc.cluster.local:9443',
    image: expect.stringMatching(/:own$/),
    env: extraEnv,
  });
  expect(readSidecarSettings(['--service=a', ...(meshSidecar?.args ?? [])], {}).restrictUpstreams).toBe(true);
  expect(meshSidecar?.args).toContain('--allow-upstreams=10.1.0.0/16');
});

it.each([
  ['mesh.sidecar', { mesh: { enabled: true, sidecar: null } }],
  ['mesh.sidecar.guaranteedResources', { mesh: { enabled: true, sidecar: { guaranteedResources: null } } }],
  ['functions.runner', { functions: { namespaces: ['a'], runner: null } }],
  ['functions.runner.networkPolicy', { functions: { namespaces: ['a'], runner: { networkPolicy: null } } }],
])('refuses a null that would remove the default of %s', async (path, values) => {
  await expect(render(values)).rejects.toThrow(`${path} is null`);
});

it("passes the cluster's networks to the webhook, which may read one ConfigMap of Cilium", async () => {
  const mesh = { enabled: true, networks: ['10.244.0.0/16', 'fd00:96::/112'] };
  expect((await settingsOf({ mesh })).meshSidecar?.networks).toEqual(mesh.networks);
  expect((await render({ mesh })).text).toContain('cilium-config');
  await expect(render({ mesh: { enabled: true, networks: ['pods'] } })).rejects.toThrow('networks');
});

it('needs the webhook for injection, but not for the mesh', async () => {
  const watchNamespaces = ['team'];
  await expect(render({ watchNamespaces, mesh: { enabled: true } })).rejects.toThrow('mesh.injection.enabled: false');
  const settings = await settingsOf({ watchNamespaces, mesh: { enabled: true, injection: { enabled: false } } });
  expect(settings).toMatchObject({ mesh: true, meshSidecar: null });
});

it('starts no Pod of a labelled namespace without the webhook, except for those of the gateway', async () => {
  const { text } = await render({ mesh: { enabled: true } });
  const [, webhook] = text.split('name: namespaces.easegress.megaease.com');
  expect(webhook).toMatch(/failurePolicy: Fail[^]*?- enabled[^]*?NotIn\s+values:\s+- gateway[^]*?- kube-system/);
});
