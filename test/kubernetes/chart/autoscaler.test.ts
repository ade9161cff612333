// The CPU target of the proxies' autoscaler must be one that a saturated proxy exceeds.

import { expect, it } from 'vitest';
import { usualThreads } from '#proxy/settings.ts';
import { render, type Values } from '#test/support/kubernetes/chart.ts';

/** `helm template` prints no notes, so this object carries them. */
const notes = `{ apiVersion: v1, kind: Notes, metadata: { name: notes }, text: {{ include (print .Template.BasePath "/NOTES.txt") . | toJson }} }`;

async function autoscaled(proxy: Values, target?: number | null, others: Values = {}) {
  const metrics = target === null ? { targetMemoryUtilizationPercentage: 80 } : {};
  const autoscaling = { enabled: true, targetCPUUtilizationPercentage: target, ...metrics };
  const chart = await render({ proxy: { ...proxy, autoscaling }, extraObjects: [notes], ...others });
  return {
    resource: (name = '-proxy') => chart.field('HorizontalPodAutoscaler', name, 'spec.metrics.0.resource'),
    warnings: String(chart.field('Notes', 'notes', 'text')).match(/^WARNING: .*? is \d+/gm) ?? [],
  };
}

const cpuAt = (averageUtilization: number) => ({ name: 'cpu', target: { type: 'Utilization', averageUtilization } });
const cpus = (request: unknown, limits: Values = {}) => ({ resources: { requests: { cpu: request }, limits } });
const sidecar = { name: 'agent', image: 'agent', resources: { limits: { cpu: '3' } } };

it.each<[string, Values, number]>([
  ['the defaults', {}, 70],
  ['a limit below one CPU', cpus('250m', { cpu: '250m' }), 70],
  ['a limit of 2', cpus(2, { cpu: 2 }), 40],
  ['a limit of 2.5', cpus('2500m', { cpu: 2.5 }), 32],
  ['a limit of 8', cpus('8', { cpu: '8' }), 70],
  ['a request without a limit', cpus('4'), 70],
  ['a memory limit for two threads', cpus('4', { memory: '300M' }), 40],
  ['a memory limit in bytes', cpus('4', { memory: 268_435_456 }), 40],
  ['no data thread', { ...cpus('2'), threads: 0 }, 40],
  ['more threads than the default', { ...cpus(2, { cpu: 2 }), threads: 2 }, 70],
  ['threads in extraArgs', { ...cpus('4'), extraArgs: ['--threads', '1'] }, 20],
  ['threads in extraEnv', { ...cpus('4'), extraEnv: [{ name: 'EASEGRESS_THREADS', value: '2' }] }, 40],
  ['another container', { ...cpus('1'), extraContainers: [sidecar] }, 40],
  ['a sidecar', { ...cpus('1'), initContainers: [{ ...sidecar, restartPolicy: 'Always' }, sidecar] }, 40],
])('has a default target that fits %s', async (_, proxy, percent) => {
  const { resource, warnings } = await autoscaled(proxy);
  expect({ resource: resource(), warnings }).toEqual({ resource: cpuAt(percent), warnings: [] });
});

it.each([
  { limit: 4, mebibytes: 1024 },
  { limit: 10, mebibytes: 700 },
])('counts the threads as a proxy does with %j', async ({ limit, mebibytes }) => {
  const threads = usualThreads({ usable: limit, limit, request: undefined }, mebibytes * 1024 * 1024);
  const { resource } = await autoscaled(cpus(limit, { cpu: limit, memory: `${mebibytes}Mi` }));
  expect(resource()).toEqual(cpuAt((80 * threads) / limit));
});

it("keeps a user's target, and only warns if a saturated proxy stays below it", async () => {
  const fleets = [{ name: 'inner', proxy: cpus(2, { cpu: 2 }) }];
  const { resource, warnings } = await autoscaled(cpus(1), 70, { gatewayAPI: { enabled: true, fleets } });
  expect({ own: resource(), inner: resource('-inner'), warnings }).toEqual({
    own: cpuAt(70),
    inner: cpuAt(70),
    warnings: ['WARNING: proxy.autoscaling.targetCPUUtilizationPercentage of fleet inner is 70'],
  });
  expect((await autoscaled(cpus(2, { cpu: 2 }), 46)).warnings).toHaveLength(1);
  expect((await autoscaled(cpus(2, { cpu: 2 }), 45)).warnings).toEqual([]);
});

it('has no CPU target if the value is null', async () => {
  const { resource, warnings } = await autoscaled(cpus(2, { cpu: 2 }), null);
  expect({ resource: resource(), warnings }).toMatchObject({ resource: { name: 'memory' }, warnings: [] });
});
