import { expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { render, Workload } from '#test/support/kubernetes/chart.ts';

it("gives all Pods the HTTP proxy and the CAs, but tenants' namespaces only their own Secret", async () => {
  const { certificate, key } = testAuthority('company').server('a.test');
  const rendering = await render({
    httpProxy: { url: 'http://squid.test:3128', credentialsSecret: 'of-gateway', tenantCredentialsSecret: 'of-team' },
    extraCaCerts: certificate + key,
    functions: { namespaces: ['a'] },
    mesh: { enabled: true },
  });
  const workloads = rendering.all('Deployment').map((each) => new Workload(each));
  const sidecar = JSON.stringify(readOperatorSettings(rendering.workload('operator').args.slice(1), {}).meshSidecar);
  const texts = [...workloads.map(({ pod }) => JSON.stringify(pod)), sidecar];
  for (const text of texts)
    expect(text).toMatch(/EASEGRESS_USE_ENV_PROXY.*squid.test:3128.*PASSWORD.*BEGIN CERTIFICATE/);
  expect(texts.map((text) => /"(of-\w+)"/.exec(text)?.[1])).toEqual(['of-gateway', 'of-gateway', 'of-team', 'of-team']);
  expect(texts.join()).not.toContain('PRIVATE KEY');
});

it('refuses a password in the URL, and a file name in place of certificates', async () => {
  await expect(render({ httpProxy: { url: 'http://a:b@squid.test' } })).rejects.toThrow('httpProxy.credentialsSecret');
  await expect(render({ extraCaCerts: 'ca.pem' })).rejects.toThrow('--set-file');
});
