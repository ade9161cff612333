// Applies the samples as `kubectl apply --validate=strict` does: what works from a folder works in a cluster, field by
// field. Their endpoints are left out, because they have the addresses of a laptop, which no API server accepts.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import type { ChartObject } from '#test/support/kubernetes/chart.ts';
import { ClusterCatalogue } from '#test/support/kubernetes/cluster-catalogue.ts';

const folder = join(import.meta.dirname, '../../../config/samples');
const groups = ['easegress.megaease.com/v1alpha1', 'networking.k8s.io/v1'];

const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.yaml'));
const samples = files.flatMap((file) =>
  readYaml(readFileSync(join(folder, file), 'utf8')).documents.flatMap(({ value }): [string, ChartObject][] => {
    const object = value as ChartObject;
    return groups.includes(object.apiVersion) ? [[`${object.kind} ${object.metadata.name} of ${file}`, object]] : [];
  }),
);

let client: ApiClient;
beforeAll(async () => {
  client = await clientFor(inject('apiServer').kubeconfig);
});
afterAll(() => client[Symbol.dispose]());

it.each(samples)('%s', async (_, object) => {
  const { name } = object.metadata;
  expect(await new ClusterCatalogue(client).apply(object, { dryRun: true })).toMatchObject({ metadata: { name } });
});
