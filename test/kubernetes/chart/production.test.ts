import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { at, chartFolder, render } from '#test/support/kubernetes/chart.ts';

const production = { flags: ['--values', join(chartFolder, 'values-production.yaml')] };
const components = ['operator', 'proxy'] as const;
const autoscaling = { external: true };

it('has values for production with memory limits, autoscaling, the console and alerts', async () => {
  const chart = await render({}, production);
  for (const component of components)
    expect(chart.workload(component).container).toHaveProperty('resources.limits.memory');
  expect(chart.kinds).toEqual(expect.arrayContaining(['HorizontalPodAutoscaler', 'ServiceMonitor', 'PrometheusRule']));
  expect(chart.field('Service', '-console', 'spec.ports')).toHaveLength(1);
  expect(chart.workload('proxy').object).not.toHaveProperty('spec.replicas');
});

// A probe of /readyz would restart proxies that only wait for an operator.
it.each(components)('gives the %s five minutes to answer /healthz', async (component) => {
  const probe = (await render()).workload(component).container['startupProbe'];
  expect(probe).toHaveProperty('httpGet.path', '/healthz');
  expect(Number(at(probe, 'periodSeconds')) * Number(at(probe, 'failureThreshold'))).toBe(300);
});

it('links every alert to the manual at manualUrl', async () => {
  const chart = await render({ metrics: { prometheusRule: { manualUrl: 'https://git.example/docs/' } } }, production);
  const rules = chart.field('PrometheusRule', '-rules', 'spec.groups.0.rules') as unknown[];
  expect(rules.length).toBeGreaterThan(40);
  for (const rule of rules)
    expect(at(rule, 'annotations.runbook_url')).toMatch(/^https:..git.example\/docs\/\w+\/[\w/-]+\.md/);
});

describe('the number of proxies', () => {
  it.each([
    { autoscaling },
    { autoscaling: { ...autoscaling, enabled: true } },
    { autoscaling, hostPort: { enabled: true } },
    { replicaCount: null },
  ])('is left to another autoscaler with %j', async (proxy) => {
    const chart = await render({ proxy });
    expect(chart.field('Deployment', '-proxy', 'spec')).not.toHaveProperty('replicas');
    expect(chart.kinds).not.toContain('HorizontalPodAutoscaler');
  });

  it('is set for each fleet alone, and may be 0', async () => {
    const gatewayAPI = { enabled: true, fleets: [{ name: 'inner', proxy: { autoscaling } }] };
    const chart = await render({ gatewayAPI, proxy: { replicaCount: 0 } });
    expect(chart.field('Deployment', '-proxy', 'spec.replicas')).toBe(0);
    expect(chart.field('Deployment', '-proxy-inner', 'spec')).not.toHaveProperty('replicas');
  });

  it.each([
    { proxy: { autoscaling, kind: 'DaemonSet' } },
    { proxy: { autoscaling, replicaCount: 1 }, mqtt: { enabled: true, persistence: { enabled: true } } },
  ])('cannot be left to another autoscaler with %j', async (values) => {
    await expect(render(values)).rejects.toThrow('proxy.autoscaling.external=false');
  });
});
