// Records what a call has used. Prompts, keys and the names that clients choose are never recorded.

import { usageCell, usageCells, usageHistograms, type UsageRow } from '#proxy/common/contract/reports/ai-usage.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { observe } from '#proxy/common/process/metrics/cell-histogram.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { AiGatewaySpec } from '../schema.ts';
import type { FinishedCall, CallMeasurements } from './finished-call.ts';
import { operationOf } from './operation.ts';
import type { CostOf } from './prices.ts';
import { ProviderChecks } from './provider-checks.ts';

export type UsageRecorder = (call: FinishedCall) => void;

const reportMs = 1000;

export function createRecorder(spec: AiGatewaySpec, scope: FilterScope, costOf: CostOf): UsageRecorder {
  const thread = scope.thread();
  if (thread.deps.index === 0) thread.once('ai-checks', () => new ProviderChecks(thread)).add(spec, scope);
  const rows = new Map<string, UsageRow>();
  const report = (): void => {
    thread.deps.sendToMain?.('aiUsage', [...rows.values()]);
    rows.clear();
  };
  return (call) => {
    const { ctx, api, consumer, model, attempt, tokens, error } = call;
    const target = attempt?.plan.target;
    const measurements: CallMeasurements = {
      controller: spec.controller,
      target: target?.model ?? model?.name ?? '',
      durationMs: performance.now() - ctx.startedAt,
      firstTokenMs: attempt === null || attempt.firstTokenAt === 0 ? null : attempt.firstTokenAt - ctx.startedAt,
      cost:
        target === undefined || tokens.input + tokens.output === 0 ? null : costOf(target, call.requestedModel, tokens),
    };
    ctx.noteOperation(operationOf(call, measurements));
    if (rows.size === 0) thread.deps.timer(reportMs, report);
    const key = `${consumer} ${api.name} ${error} ${target?.provider.spec.name} ${model?.name}\n${measurements.target}`;
    count(getOrInsert(rows, key, () => newRow(call, measurements)).cells, call, measurements);
  };
}

function newRow(
  { api, consumer, model, attempt, error }: FinishedCall,
  { controller, target }: CallMeasurements,
): UsageRow {
  const { name: provider = '', providerType = '', baseURL: baseUrl = '' } = attempt?.plan.target.provider.spec ?? {};
  const called = { model: model?.name ?? '', provider, providerType, baseUrl, target, api: `/v1${api.path}` };
  return { labels: { controller, consumer, ...called, error }, cells: Array.from({ length: usageCells }, () => 0) };
}

function count(
  cells: number[],
  { tokens, error }: FinishedCall,
  { cost, durationMs, firstTokenMs }: CallMeasurements,
): void {
  const add = (at: number, amount = 1): void => void (cells[at] = (cells[at] ?? 0) + amount);
  add(usageCell.calls);
  add(usageCell.input, tokens.input);
  add(usageCell.output, tokens.output);
  add(usageCell.cacheRead, tokens.cacheRead);
  add(usageCell.cacheWrite, tokens.cacheWrite);
  add(usageCell.cost, cost ?? 0);
  if (tokens.input + tokens.output > 0) add(cost === null ? usageCell.unpriced : usageCell.priced);
  if (tokens.isEstimated) add(usageCell.estimated);
  const slot = { cells, base: 0 };
  if (firstTokenMs !== null) observe(slot, usageHistograms.firstToken, firstTokenMs / 1000);
  if (error !== '') return add(usageCell.failed);
  observe(slot, usageHistograms.duration, durationMs / 1000);
  observe(slot, usageHistograms.successMs, durationMs);
}
