import { loadAll } from 'js-yaml';
import { describe, expect, it } from 'vitest';
import { renderText, type Values } from '#test/support/kubernetes/chart.ts';

interface Policy {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly ingress: readonly {
      readonly from: readonly { podSelector?: { matchLabels?: Record<string, string> } }[];
    }[];
  };
}

/** The components that the first rule of a component's policy admits. */
async function admitted(values: Values, component: string): Promise<(string | undefined)[]> {
  const objects = loadAll(await renderText(values)) as (Policy | null)[];
  const policy = objects.find((each) => each?.kind === 'NetworkPolicy' && each.metadata.name.endsWith(`-${component}`));
  return (policy?.spec.ingress[0]?.from ?? []).map(
    ({ podSelector }) => podSelector?.matchLabels?.['app.kubernetes.io/component'],
  );
}

describe('the NetworkPolicies', () => {
  it('let `helm test` reach operators and proxies, and cron triggers the proxies', async () => {
    const values = { networkPolicy: { enabled: true, from: [{ ipBlock: { cidr: '192.0.2.0/24' } }] } };
    expect(await admitted(values, 'operator')).toEqual(['proxy', 'operator', 'test']);
    expect(await admitted(values, 'proxy')).toEqual([undefined, 'test', 'operator']);
  });

  it('let the proxies of all fleets reach runners, and nobody else', async () => {
    const functions = { namespaces: ['shop'], runtimes: ['inline'] };
    const values = { functions, gatewayAPI: { enabled: true, fleets: [{ name: 'inner' }] } };
    expect(await admitted(values, 'runner')).toEqual(['proxy', 'proxy-inner']);
  });
});
