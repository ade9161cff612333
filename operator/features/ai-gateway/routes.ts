// Easegress's admin routes for the AI gateway. They cover all controllers, so each entry also names its own.

import { setTimeout } from 'node:timers/promises';
import { type Route, route } from '#operator/admin/api/route.ts';
import type { Control } from '#operator/control/control.ts';
import { readAnswers } from '#operator/fleet/publish/ask-fleet.ts';
import * as usage from '#proxy/common/contract/reports/ai-usage.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { aiGatewayProxySchema } from '#proxy/filters/schemas.ts';
import { controllerKind, readController } from './resources/controller.ts';

export function aiRoutes(control: Control): Route[] {
  return [
    route('GET', '/ai-gateway/stat', async () => ({ value: { stats: await collectStats(control) } })),
    route('GET', '/ai-gateway/providers/status', async () => ({ value: { results: await checkProviders(control) } })),
  ];
}

async function collectStats({ askFleet }: Control): Promise<object[]> {
  const by = ['controller', 'provider', 'providerType', 'baseUrl', 'target', 'api'] as const;
  const { answers, missing } = readAnswers(await askFleet('aiUsage', { by: [...by, 'error'] }), usage.usageAnswer);
  if (missing[0] !== undefined) throw new Refusal(503, `${missing[0].who} did not answer: ${missing[0].reason}`);
  if (answers.some(({ value }) => value.isCut)) throw new Refusal(503, 'there are too many entries; use /metrics');
  const sent = answers.flatMap(({ value }) => value.rows).filter(({ labels }) => labels.provider !== '');
  // Easegress only counts the tokens of successful calls.
  const rows = sent.map((row) =>
    row.labels.error ? { ...row, cells: row.cells.slice(0, usage.usageCell.input) } : row,
  );
  return usage.sumUsage(rows, by).map((row) => {
    const { baseUrl: baseURL, target: model, api: respType, ...names } = row.labels;
    const { calls, failed, input: promptTokens, output: completionTokens } = usage.countsOf(row);
    const mean = usage.meanOf(row, 'successMs') ?? 0;
    const requests = { totalRequests: calls, successRequests: calls - failed, failedRequests: failed };
    const ms = {
      successRequestDuration: Math.round(mean * (calls - failed)),
      requestAverageDuration: Math.round(mean),
    };
    return { ...names, baseURL, model, respType, ...requests, ...ms, promptTokens, completionTokens };
  });
}

async function checkProviders(control: Control): Promise<object[]> {
  const filters = [...control.compiler.units().values()]
    .flatMap(({ unit }) => (unit.kind === 'pipeline' ? unit.content.filters : []))
    .filter(({ kind }) => kind === aiGatewayProxySchema.kind);
  const providers = control.store.list().flatMap((object) => {
    if (object.kind !== controllerKind.kind) return [];
    const controller = `${object.namespace}/${object.name}`;
    const upstreams = filters.find(({ spec }) => spec['controller'] === controller)?.upstreams;
    return (readController(object.spec).value?.providers ?? []).map(({ name, providerType }, index) => {
      return { controller, name, providerType, upstream: upstreams?.[`providers[${index}]`] ?? '' };
    });
  });
  const errors = new Map([['', 'not checked, because no working pipeline uses its controller']]);
  for (const end = performance.now() + usage.providerCheckMs + 2000; performance.now() < end; await setTimeout(100)) {
    const open = providers.map(({ upstream }) => upstream).filter((name) => !errors.has(name));
    if (open.length === 0) break;
    const rows = await control.sessions.askAll('aiProviders', open, 2000);
    const answers = rows.map(({ value }) => usage.providersAnswer.safeParse(value).data ?? []);
    for (const [index, name] of open.entries()) {
      const results = answers.map((answer) => answer[index] ?? null);
      if (results.length > 0 && !results.includes(null)) errors.set(name, results.find(Boolean) ?? '');
    }
  }
  return providers.map(({ upstream, ...names }) => {
    const error = errors.get(upstream) ?? 'not checked, because a proxy did not answer';
    return { ...names, healthy: error === '', ...(error !== '' && { error }) };
  });
}
