// Records what a call has used. Prompts, keys and the names that clients choose are never recorded.

import { usageCell, usageCells, usageHistograms, type UsageRow } from '#proxy/common/contract/reports/ai-usage.ts';
import { observe } from '#proxy/common/process/metrics/cell-histogram.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { noteOperation } from '#proxy/pipeline/record-slots.ts';
import { tokenKinds } from '../formats/tokens.ts';
import type { Target } from '../providers/models.ts';
import type { AiGatewaySpec } from '../schema.ts';
import type { CallMeasurements, Charge, FinishedCall } from './finished-call.ts';
import { operationOf } from './operation.ts';
import { ProviderChecks } from './provider-checks.ts';

export type UsageRecorder = (call: FinishedCall) => void;

const reportMs = 1000;

export function createRecorder(spec: AiGatewaySpec, scope: FilterScope): UsageRecorder {
  const thread = scope.thread();
  if (thread.deps.index === 0) thread.once('ai-checks', () => new ProviderChecks(thread)).add(spec, scope);
  const rows = new Map<string, UsageRow>();
  const report = (): void => {
    thread.deps.sendToMain?.('aiUsage', [...rows.values()]);
    rows.clear();
  };
  const cellsOf = (call: FinishedCall, target: Target | undefined, error: string): number[] => {
    const { consumer, api, model } = call;
    const key = `${consumer} ${api.name} ${error} ${target?.provider.spec.name} ${model?.name}\n${target?.model}`;
    return rows.getOrInsertComputed(key, () => newRow(spec.controller, { ...call, error }, target)).cells;
  };
  return (call) => {
    const { ctx, model, attempt, charges, error } = call;
    const target = attempt?.plan.target;
    const measurements: CallMeasurements = {
      controller: spec.controller,
      target: target?.model ?? model?.name ?? '',
      durationMs: performance.now() - ctx.startedAt,
      firstTokenMs: attempt === null || attempt.firstTokenAt === 0 ? null : attempt.firstTokenAt - ctx.startedAt,
    };
    noteOperation(ctx, operationOf(call, measurements));
    if (rows.size === 0) thread.deps.timer(reportMs, report);
    countCall(cellsOf(call, target, error), error, measurements);
    for (const charge of charges) countCharge(cellsOf(call, charge.target, charge.error), charge);
  };
}

function newRow(controller: string, { api, consumer, model, error }: FinishedCall, to: Target | undefined): UsageRow {
  const { name: provider = '', providerType = '', baseURL: baseUrl = '' } = to?.provider.spec ?? {};
  const target = to?.model ?? model?.name ?? '';
  const called = { model: model?.name ?? '', provider, providerType, baseUrl, target, api: `/v1${api.path}` };
  return { labels: { controller, consumer, ...called, error }, cells: Array.from({ length: usageCells }, () => 0) };
}

function countCall(cells: number[], error: string, { durationMs, firstTokenMs }: CallMeasurements): void {
  add(cells, usageCell.calls);
  const slot = { cells, base: 0 };
  if (firstTokenMs !== null) observe(slot, usageHistograms.firstToken, firstTokenMs / 1000);
  if (error !== '') return add(cells, usageCell.failed);
  observe(slot, usageHistograms.duration, durationMs / 1000);
  observe(slot, usageHistograms.successMs, durationMs);
}

function countCharge(cells: number[], { tokens, cost }: Charge): void {
  for (const kind of tokenKinds) add(cells, usageCell[kind], tokens[kind]);
  add(cells, usageCell.cost, cost ?? 0);
  add(cells, cost === null ? usageCell.unpriced : usageCell.priced);
  if (tokens.isEstimated) add(cells, usageCell.estimated);
}

function add(cells: number[], at: number, amount = 1): void {
  cells[at] = (cells[at] ?? 0) + amount;
}
