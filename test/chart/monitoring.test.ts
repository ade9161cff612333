import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { render } from '#test/support/chart.ts';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

describe('monitoring in the chart', () => {
  it('has the alerts for its own namespace, without the disabled ones and with the added ones', async () => {
    const own = { alert: 'Own', expr: 'vector(1)' };
    const prometheusRule = { enabled: true, namespace: 'monitoring', disabled: ['EasegressRouteSlow'], rules: [own] };
    const [object] = (await render({ metrics: { prometheusRule } })).all('PrometheusRule');
    const rules = (object?.['spec'] as { groups: { rules: Rule[] }[] } | undefined)?.groups[0]?.rules ?? [];
    expect(rules.pop()).toEqual(own);
    expect(rules.map(({ alert }) => alert)).toContain('EasegressProxyStale');
    expect(rules.map(({ alert }) => alert)).not.toContain('EasegressRouteSlow');
    expect(rules.filter(({ expr }) => /\b(up|easegress_\w+)\b(?!\{namespace="gateway")/.test(expr))).toEqual([]);
    expect(rules[0]?.annotations?.['description']).toContain('{{ $labels.route }}');
  });

  it('has the dashboards of config/monitoring in a ConfigMap that Grafana finds', async () => {
    const maps = (await render({ metrics: { dashboards: { enabled: true } } })).all('ConfigMap');
    const map = maps.find(({ metadata }) => metadata.labels['grafana_dashboard'] === '1');
    const files = Object.entries(map?.['data'] as Record<string, string>);
    expect(files).toHaveLength(2);
    for (const [name, text] of files)
      expect(JSON.parse(text)).toEqual(JSON.parse(readFileSync(`config/monitoring/${name}`, 'utf8')));
  });
});
