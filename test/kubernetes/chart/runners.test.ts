import { describe, expect, it } from 'vitest';
import { readRunnerSettings } from '#proxy/features/functions/settings.ts';
import { render, Workload, type ChartObject, type Rendering } from '#test/support/kubernetes/chart.ts';

const runners = ({ objects }: Rendering): ChartObject[] =>
  objects.filter(({ metadata }) => metadata.name.endsWith('-runner'));

describe('runners', () => {
  it('only exist in the namespaces of inline functions, without any role', async () => {
    expect(runners(await render())).toEqual([]);
    expect(runners(await render({ functions: { namespaces: ['a'], runtimes: ['container'] } }))).toEqual([]);
    const rendering = await render({ functions: { namespaces: ['a', '7'] } });
    const kinds = ['Deployment', 'NetworkPolicy', 'Service', 'ServiceAccount'];
    const found = runners(rendering).map(({ kind, metadata }) => `${JSON.stringify(metadata.namespace)} ${kind}`);
    expect(found.toSorted()).toEqual(['"7"', '"a"'].flatMap((name) => kinds.map((kind) => `${name} ${kind}`)));
    expect(JSON.stringify([rendering.all('RoleBinding'), rendering.all('ClusterRoleBinding')])).not.toContain(
      '-runner',
    );
  });

  it('get flags that the command accepts, with the connect policy of the proxies', async () => {
    const values = { functions: { namespaces: ['a'] }, proxy: { allowUpstreams: ['10.1.0.0/16'] } };
    const [deployment] = runners(await render(values)).filter(({ kind }) => kind === 'Deployment');
    const { args, pod } = new Workload(deployment as ChartObject);
    expect(pod['automountServiceAccountToken']).toBe(false);
    expect(readRunnerSettings(args.slice(1), { KUBERNETES_SERVICE_HOST: '10.96.0.1' })).toMatchObject({
      restrictUpstreams: true,
      allowUpstreams: ['10.1.0.0/16'],
      refuseUpstreams: ['10.96.0.1'],
      allowRead: [],
      allowProcesses: false,
    });
  });

  it('may reach the operator through its NetworkPolicy', async () => {
    const rendering = await render({ functions: { namespaces: ['a'] }, networkPolicy: { enabled: true } });
    expect(rendering.field('NetworkPolicy', '-operator', 'spec.ingress.0.from.2')).toMatchObject({
      namespaceSelector: { matchExpressions: [{ values: ['a'] }] },
      podSelector: { matchLabels: { 'app.kubernetes.io/component': 'runner' } },
    });
  });
});
