// The values files on the chart's page: each one renders, and the rendered workloads start.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { type Condition, conditionsOf } from '#operator/control/status/conditions.ts';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { readProxySettings } from '#proxy/settings.ts';
import { chartFolder, render, type Values } from '#test/support/kubernetes/chart.ts';

const page = readFileSync(path.join(chartFolder, 'README.md'), 'utf8');
const choices = page.split(/^## /m).find((section) => section.startsWith('Common configurations')) ?? '';
const files = [...choices.matchAll(/^```yaml\n([^]*?)^```$/gm)].map(
  ([, text = '']) => readYaml(text).documents[0]?.value as Values,
);

describe('the first page', () => {
  it('builds the image that the chart refers to', async () => {
    const { container } = (await render()).workload('operator');
    const first = readFileSync(path.join(chartFolder, '..', '..', 'README.md'), 'utf8');
    expect(first).toContain(`-t ${String(container['image'])} .`);
  });
});

describe('the upgrade page', () => {
  const text = readFileSync(path.join(chartFolder, '..', '..', 'docs/operations/upgrade.md'), 'utf8');
  const command = /^ *helm upgrade .*$/m.exec(text)?.[0] ?? '';

  // The default tag is the same for all builds of a version, so it neither replaces Pods nor tells the revisions apart.
  it.each(['operator', 'proxy'] as const)('gives the %s another image', async (component) => {
    const flags = command.match(/--set \S+/g)?.flatMap((flag) => flag.split(' ')) ?? [];
    const [before, after] = await Promise.all([render(), render({}, { flags })]);
    expect(after.workload(component).container['image']).not.toBe(before.workload(component).container['image']);
  });

  it('keeps the values of the release, which helm drops when it is given others', () => {
    expect(command).toContain('--reset-then-reuse-values');
  });
});

describe("the chart's page", () => {
  it('has values files', () => {
    expect(files.length).toBeGreaterThan(5);
  });

  it.each(files)('shows only values that work: %j', async (values) => {
    const rendering = await render(values);
    for (const read of [
      () => readOperatorSettings(rendering.workload('operator').args.slice(1), {}),
      () => readProxySettings(rendering.workload('proxy').args.slice(1), {}),
    ])
      expect(read).not.toThrow();
    expect(rendering.text).not.toBe((await render()).text);
  });
});

describe('the expressions for Flux', () => {
  const [, text = ''] = /^```yaml\n(spec:\n {2}healthCheckExprs:[^]*?)^```$/m.exec(page) ?? [];
  const read = readYaml(text).documents[0]?.value as
    | { spec: { healthCheckExprs: Record<string, string>[] } }
    | undefined;
  const [expressions = {}] = read?.spec.healthCheckExprs ?? [];

  /** Evaluates in the same order as Flux. Apart from the macro, the CEL in these expressions is valid JavaScript. */
  function healthOf(kind: string, conditions: readonly Condition[], generation = 1): string {
    const object = { kind, metadata: { generation }, status: { conditions } };
    const holds = (name: string): unknown =>
      runInNewContext(expressions[name]?.replace('exists(c,', 'some((c) =>') ?? '', object);
    return ['failed', 'current'].find(holds) ?? 'in progress';
  }

  const object = { kind: 'HTTPServer', namespace: 'default', name: 'web' };
  const proxy = { id: 's', proxy: 'p', quarantined: false, holds: () => true, rejected: new Map() };
  const conditions = (applied?: string, ...diagnostics: readonly ReturnType<typeof diagnostic>[]): Condition[] => [
    ...conditionsOf({
      generation: 1,
      diagnostics,
      units: new Map(diagnostics.length > 0 || applied === undefined ? [] : [['unit', 'new']]),
      acks: { sessions: [{ ...proxy, applied: () => applied }] },
      previous: [],
    }),
  ];

  it('distinguish objects that are served, that wait for others and that are invalid', () => {
    const missing = diagnostic('PipelineNotFound', object, 'spec', 'no such Pipeline');
    const wrong = diagnostic('InvalidField', object, 'spec', 'port is 0');
    expect(healthOf('HTTPServer', conditions('new'))).toBe('current');
    expect(healthOf('HTTPServer', conditions('old'))).toBe('in progress');
    expect(healthOf('HTTPServer', conditions('new', missing))).toBe('in progress');
    expect(healthOf('HTTPServer', conditions('new', wrong))).toBe('failed');
  });

  it('ignore the conditions of an earlier generation', () => {
    const wrong = diagnostic('InvalidField', object, 'spec', 'port is 0');
    expect(healthOf('HTTPServer', conditions('new'), 2)).toBe('in progress');
    expect(healthOf('HTTPServer', conditions('new', wrong), 2)).toBe('in progress');
  });

  it('do not wait for a Pipeline that nothing uses', () => {
    expect(healthOf('Pipeline', conditions())).toBe('current');
    expect(healthOf('HTTPServer', conditions())).toBe('in progress');
  });
});
