// The permission to create workloads is only granted with the values that need it.

import { describe, expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { render, type Rendering } from '#test/support/kubernetes/chart.ts';

/** `Role namespace resource` for each workload that the operator may create. */
function creatable(rendering: Rendering): string[] {
  return [...rendering.all('Role'), ...rendering.all('ClusterRole')].flatMap((role) =>
    (role['rules'] as { apiGroups: string[]; resources: string[]; verbs: string[] }[])
      .filter(({ verbs }) => verbs.includes('create'))
      .flatMap(({ apiGroups: [group], resources }) => resources.map((resource) => `${resource}.${group}`))
      .filter((resource) => /^(deployments|services|pods|horizontal)/.test(resource))
      .map((resource) => `${role.kind} ${role.metadata.namespace} ${resource}`),
  );
}

describe('functions', () => {
  it.each([
    [{ runtimes: ['container', 'knative'] }, []],
    [{ namespaces: ['a'] }, []],
    [{ namespaces: ['a'], runtimes: ['knative'] }, ['Role a services.serving.knative.dev']],
    [
      { namespaces: ['a'], runtimes: ['container'] },
      ['Role a deployments.apps', 'Role a services.', 'Role a horizontalpodautoscalers.autoscaling'],
    ],
  ])('are configured with %j and let the operator create %j', async (functions, expected) => {
    expect(creatable(await render({ functions }))).toEqual(expected);
  });

  it('are passed on to the operator, with the address for cron calls', async () => {
    const functions = { namespaces: ['a', 'b'], runtimes: ['container'], serviceAccounts: ['reader'] };
    const { args } = (await render({ functions })).workload('operator');
    expect(readOperatorSettings(args.slice(1), {})).toMatchObject({
      functionNamespaces: ['a', 'b'],
      functionRuntimes: ['container'],
      functionServiceAccounts: ['reader'],
      functionGateway: 'easegress-proxy.gateway.svc.cluster.local',
    });
  });

  it('never run next to the keys of the gateway, and only run in watched namespaces', async () => {
    const beside = { functions: { namespaces: ['gateway'] } };
    await expect(render(beside)).rejects.toThrow('use another namespace');
    const unwatched = { functions: { namespaces: ['a'] }, watchNamespaces: ['b'] };
    await expect(render(unwatched)).rejects.toThrow('add it to watchNamespaces');
  });
});
