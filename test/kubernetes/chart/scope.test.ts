// The scope of a release: the whole cluster by default, or the configured namespaces. Also how two releases affect each
// other.

import { describe, expect, it } from 'vitest';
import { crdBundle } from '#hack/generate/crd-bundle.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { at, render, type ChartObject, type Rendering } from '#test/support/kubernetes/chart.ts';
import { accessRules } from '#test/support/extensions.ts';

const ofCluster = new Set([
  'ClusterRole',
  'ClusterRoleBinding',
  'CustomResourceDefinition',
  'IngressClass',
  'ValidatingWebhookConfiguration',
]);

const namesOf = (objects: readonly ChartObject[]): string[] =>
  objects.map(({ kind, metadata }) => `${kind} ${metadata.namespace ?? ''}/${metadata.name}`);

const takenOfCluster = ({ objects }: Rendering): string[] => namesOf(objects.filter(({ kind }) => ofCluster.has(kind)));

describe('a release that is limited to some namespaces', () => {
  const values = { watchNamespaces: ['team-a', 'team-b'], crds: { install: true } };

  it('has no cluster-scoped objects', async () => {
    const rendering = await render(values);
    expect(takenOfCluster(rendering)).toEqual([]);
    expect(readOperatorSettings(rendering.workload('operator').args.slice(1), {}).namespace).toEqual([
      'team-a',
      'team-b',
    ]);
  });

  it('may read GlobalFilters in its own namespace, but no routes', async () => {
    const own = (await render(values)).all('Role').find(({ metadata }) => metadata.namespace === 'gateway');
    expect(JSON.stringify(own)).toContain('"globalfilters"');
    expect(JSON.stringify(own)).not.toMatch(/ingresses|httpservers/);
  });

  it('has a role in each of those namespaces and in its own', async () => {
    const rendering = await render(values);
    expect(namesOf(rendering.all('Role')).toSorted()).toEqual([
      'Role gateway/easegress-operator',
      'Role team-a/easegress-watched',
      'Role team-b/easegress-watched',
    ]);
    for (const binding of rendering.all('RoleBinding')) {
      expect(at(binding, 'subjects.0')).toEqual({
        kind: 'ServiceAccount',
        name: 'easegress-operator',
        namespace: 'gateway',
      });
    }
  });
});

describe('roles', () => {
  it.each([false, true])('grant what the table of the operator lists (ConfigMaps: %s)', async (configMaps) => {
    const rendering = await render({ references: { configMaps } });
    expect(rendering.text.includes('--config-maps=true')).toBe(configMaps);
    const granted = [
      ...rendering.all('ClusterRole').filter(({ metadata }) => metadata.name.endsWith(':operator')),
      ...rendering.all('Role'),
    ]
      .flatMap((role) => role['rules'] as { apiGroups: string[]; resources: string[]; verbs: string[] }[])
      .map(({ apiGroups, resources, verbs }) => `${apiGroups[0] ?? ''} ${resources.join(',')} ${verbs.join(',')}`);
    const listed = accessRules
      .filter(({ feature }) => feature !== 'nodes' && (feature !== 'configMaps' || configMaps))
      .map(({ group, resources, verbs }) => `${group} ${resources.join(',')} ${verbs.join(',')}`);
    expect(granted.toSorted()).toEqual(listed.toSorted());
  });

  it('allow writes only to the Secrets and ConfigMaps of the release, by name', async () => {
    const { text } = await render({}, { name: 'edge' });
    const role = text.slice(text.indexOf('kind: Role\n'));
    expect(role).toContain("resourceNames: ['edge-ca', 'edge-tickets', 'edge-default-certificate']");
    expect(role).toContain("resourceNames: ['edge-leader']");
  });

  it('allow watching the Pods of the release only if node addresses are published', async () => {
    const pods = async (type: string): Promise<boolean> => {
      const rendering = await render({ proxy: { service: { type } } });
      return /resources: \[pods\]\n\s+verbs: \[list, watch\]/.test(rendering.text);
    };
    expect([await pods('NodePort'), await pods('LoadBalancer')]).toEqual([true, false]);
  });
});

describe('two releases', () => {
  it('collide only in the class if they are in two namespaces', async () => {
    const one = takenOfCluster(await render({}, { namespace: 'one' }));
    const other = takenOfCluster(await render({}, { namespace: 'two' }));
    expect(one.filter((name) => other.includes(name))).toEqual(['IngressClass /easegress']);
  });

  it('do not collide if they have two classes, and neither takes the classes of the other', async () => {
    const one = await render({}, { name: 'one' });
    const other = await render({ className: 'inner' }, { name: 'two' });
    expect(namesOf(one.objects).filter((name) => namesOf(other.objects).includes(name))).toEqual([]);
    const controllers = [one, other].map((each) =>
      each.all('IngressClass').map((found) => at(found, 'spec.controller')),
    );
    expect(controllers).toEqual([['megaease.com/ingress-controller'], ['megaease.com/ingress-controller/inner']]);
    for (const each of [one, other]) {
      const { ingressController, ingressClass, className } = readOperatorSettings(
        each.workload('operator').args.slice(1),
        {},
      );
      expect([ingressController]).toEqual(each.all('IngressClass').map((found) => at(found, 'spec.controller')));
      expect(ingressClass).toBe(className);
    }
  });
});

describe('CRDs', () => {
  it('stay when the release is removed, and state their bundle', async () => {
    const crds = (await render({ crds: { install: true } })).all('CustomResourceDefinition');
    expect(crds.map(({ metadata }) => metadata.name).toSorted()).toEqual(
      [
        'aigatewaycontrollers',
        'autocertmanagers',
        'backendpolicies',
        'consumers',
        'filters',
        'functionspecs',
        'globalfilters',
        'httpservers',
        'mqttproxies',
        'pipelines',
        'plans',
        'servicemeshes',
        'serviceregistries',
        'wafcontrollers',
      ].map((plural) => `${plural}.easegress.megaease.com`),
    );
    for (const { metadata } of crds) {
      expect(metadata.annotations).toMatchObject({
        'helm.sh/resource-policy': 'keep',
        'easegress.megaease.com/bundle-version': crdBundle.version,
      });
    }
  });
});

describe('custom filters', () => {
  it('come from the namespace of the release, which the operator must be able to read', async () => {
    const values = { customFilters: { enabled: true }, references: { configMaps: true } };
    expect((await render()).text).not.toContain('--custom-filters-from');
    const args = (await render(values)).workload('operator').args.slice(1);
    expect(readOperatorSettings(args, {}).customFiltersFrom).toBe('gateway');
    expect(() => readOperatorSettings([...args, '--custom-filters-from=a'], {})).toThrow('own namespace');
    await expect(render({ ...values, references: {} })).rejects.toThrow('also set references.configMaps');
    await expect(render({ ...values, watchNamespaces: ['a'] })).rejects.toThrow('add it to watchNamespaces');
  });
});
