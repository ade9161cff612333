// Classes whose Gateways have their own addresses or proxies.

import { describe, expect, it } from 'vitest';
import { podPorts } from '#operator/dialects/gateway-api/services/port-ledger.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { at, render, renderText } from '#test/support/kubernetes/chart.ts';

const separate = { enabled: true, separate: { enabled: true } };
const inner = { name: 'inner', proxy: { replicaCount: 0 }, service: { type: 'ClusterIP', annotations: { a: true } } };

describe('a release with a separate class and a fleet', async () => {
  const rendering = await render({
    tenancy: 'strict',
    networkPolicy: { enabled: true },
    privateGateway: { enabled: true },
    gatewayAPI: { ...separate, createClasses: 'always', fleets: [inner] },
  });
  const container = (name: string): unknown => rendering.field('Deployment', name, 'spec.template.spec.containers.0');
  const args = (at(container('easegress-operator'), 'args') as string[]).slice(1);
  const settings = readOperatorSettings(
    args.map((arg) => arg.replace('$(POD_NAMESPACE)', 'gateway')),
    {},
  );

  it('has a class for each placement', () => {
    expect(rendering.all('GatewayClass').map(({ metadata }) => [metadata.name, at(metadata, 'annotations')])).toEqual([
      ['easegress', undefined],
      ['easegress-separate', { 'easegress.megaease.com/placement': 'separate' }],
      ['easegress-inner', { 'easegress.megaease.com/fleet': 'inner' }],
    ]);
  });

  it("passes each fleet's own Pods and ServiceAccount to the operator", () => {
    const labels = (name: string): unknown => rendering.field('Deployment', name, 'spec.template.metadata.labels');
    expect(labels('easegress-proxy-inner')).not.toMatchObject(labels('easegress-proxy') as object);
    expect(settings.gatewayServices).toMatchObject({
      fleets: {
        default: { type: 'LoadBalancer', selector: labels('easegress-proxy') },
        inner: { type: 'ClusterIP', selector: labels('easegress-proxy-inner'), annotations: { a: 'true' } },
      },
      infrastructureKeys: [],
    });
    const name = rendering.field('Deployment', 'easegress-proxy-inner', 'spec.template.spec.serviceAccountName');
    expect(settings.proxyServiceAccounts).toContainEqual({ namespace: 'gateway', name, fleet: 'inner' });
  });

  it("gives the fleet its own values and none of the release's ports", () => {
    expect(rendering.field('Deployment', 'easegress-proxy-inner', 'spec.replicas')).toBe(0);
    expect(at(container('easegress-proxy-inner'), 'ports')).toMatchObject([{ name: 'admin' }]);
    expect(rendering.all('PodDisruptionBudget').map(({ metadata }) => metadata.name)).toContain(
      'easegress-proxy-inner',
    );
  });

  it('opens the ports that the operator allocates, and lets the fleet reach the operator', () => {
    const range = { port: podPorts.first, endPort: podPorts.last, protocol: 'TCP' };
    for (const name of ['easegress-proxy', 'easegress-proxy-inner']) {
      expect(rendering.field('NetworkPolicy', name, 'spec.ingress.0.ports')).toContainEqual(range);
    }
    const peers = rendering.field('NetworkPolicy', 'easegress-operator', 'spec.ingress.0.from');
    expect(JSON.stringify(peers)).toContain('proxy-inner');
  });
});

describe('the chart', () => {
  it('grants no permission to write Services for the shared class, and creates no class without its CRD', async () => {
    expect(await renderText({ gatewayAPI: { enabled: true } })).not.toMatch(/easegress-gateways|kind: GatewayClass/);
  });

  it.each([
    [{ gatewayAPI: { fleets: [inner] } }, 'set gatewayAPI.enabled=true'],
    [{ gatewayAPI: { enabled: true, fleets: [inner, inner] } }, 'the name inner is reserved or used twice'],
    [{ gatewayAPI: separate, watchNamespaces: ['team'] }, 'add it to watchNamespaces'],
    [{ gatewayAPI: separate, proxy: { adminPort: 20_000 } }, '20000 to 21999 are for Gateways'],
    [{ gatewayAPI: { enabled: true, fleets: [inner] }, privateGateway: { enabled: true, port: 21_999 } }, 'port 21999'],
  ])('refuses %j', async (values, remedy) => {
    await expect(renderText(values)).rejects.toThrow(remedy);
  });
});
