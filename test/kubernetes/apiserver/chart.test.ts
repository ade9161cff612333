// A real API server validates the chart's objects field by field, without storing them, and Pod Security admission
// checks its Pods.

import { readFileSync } from 'node:fs';
import { load } from 'js-yaml';
import { beforeAll, describe, expect, inject, it } from 'vitest';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { combinations } from '#test/kubernetes/chart/combinations.ts';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import {
  at,
  chartFolder,
  render,
  type ChartObject,
  type Rendering,
  type Values,
} from '#test/support/kubernetes/chart.ts';
import { ClusterCatalogue } from '#test/support/kubernetes/cluster-catalogue.ts';

let client: ApiClient;
let catalogue: ClusterCatalogue;

/** The Pod Security level that each namespace enforces. */
const namespaces: Readonly<Record<string, string>> = {
  'chart-restricted': 'restricted',
  'chart-privileged': 'privileged',
  'team-a': 'restricted',
  'team-b': 'restricted',
};

beforeAll(async () => {
  client = await clientFor(inject('apiServer').kubeconfig);
  catalogue = new ClusterCatalogue(client);
  for (const [name, level] of Object.entries(namespaces)) {
    const labels = { 'pod-security.kubernetes.io/enforce': level };
    await catalogue.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } } as ChartObject);
    for (const component of ['operator', 'proxy']) {
      const metadata = { name: `easegress-${component}`, namespace: name };
      await catalogue.apply({ apiVersion: 'v1', kind: 'ServiceAccount', metadata });
    }
  }
});

const onNode = (values: Values): boolean =>
  at(values, 'proxy.hostPort.enabled') === true || at(values, 'proxy.hostNetwork.enabled') === true;

/** The Pod that a controller would create from the workload. */
function podOf(rendering: Rendering, component: 'operator' | 'proxy'): ChartObject {
  const { object } = rendering.workload(component);
  const { namespace = '' } = object.metadata;
  const template = at(object, 'spec.template') as { metadata: ChartObject['metadata'] };
  return { ...template, apiVersion: 'v1', kind: 'Pod', metadata: { ...template.metadata, name: component, namespace } };
}

/** This API server lacks the kinds of the Prometheus operator. */
const production = {
  ...(load(readFileSync(`${chartFolder}/values-production.yaml`, 'utf8')) as Values),
  metrics: { enabled: true, dashboards: { enabled: true } },
};
const allOf = { ...combinations, production, CRDs: { crds: { install: true } } };

describe.each(Object.entries(allOf))('%s', (_name, values) => {
  const namespace = onNode(values) ? 'chart-privileged' : 'chart-restricted';

  it('is accepted by the API server, field by field', async () => {
    const { objects } = await render(values, { namespace, flags: ['--no-hooks'] });
    for (const object of objects) {
      const { name } = object.metadata;
      const taken = { namespace, ...object.metadata };
      const answer = await catalogue
        .apply({ ...object, metadata: taken }, { dryRun: true })
        .catch((error: unknown) => error);
      expect(answer, `${object.kind} ${name}`).toMatchObject({ metadata: { name } });
    }
  });

  it('has Pods that its namespace admits', async () => {
    const rendering = await render(values, { namespace });
    for (const component of ['operator', 'proxy'] as const) {
      const pod = podOf(rendering, component);
      const answer = await catalogue.apply(pod, { dryRun: true }).catch((error: unknown) => error);
      expect(answer, component).toMatchObject({ kind: 'Pod' });
    }
  });
});

describe('Pods that use host ports', () => {
  it('are refused by a restricted namespace, which shows that they need the exception', async () => {
    const rendering = await render({ proxy: { hostPort: { enabled: true } } }, { namespace: 'chart-restricted' });
    await expect(catalogue.apply(podOf(rendering, 'proxy'), { dryRun: true })).rejects.toThrow('hostPort');
  });
});

describe('an unknown field', () => {
  it('would be detected', async () => {
    const { objects } = await render({}, { namespace: 'chart-restricted' });
    const [service] = objects.filter(({ kind }) => kind === 'Service');
    const wrong = {
      ...service,
      spec: { ...(service?.['spec'] as Values), typ: 'ClusterIP' },
    } as unknown as ChartObject;
    await expect(catalogue.apply(wrong, { dryRun: true })).rejects.toThrow('typ');
  });
});
