// The metrics of the AI gateway, and those with Easegress's names. A series appears once it is above zero.

import { sumUsage, usageCell, usageHistograms, type UsageRow } from '#proxy/common/contract/reports/ai-usage.ts';
import { type CellMetric, formatCells } from '#proxy/common/process/metrics/cell-histogram.ts';
import { familyHead, type Format, labelText } from '#proxy/common/process/metrics/exposition.ts';

const counter = (name: string, cell: keyof typeof usageCell, help: string): CellMetric => ({
  name,
  help,
  cell: usageCell[cell],
});
const { firstToken, duration, successMs } = usageHistograms;

const requests = counter('easegress_ai_requests_total', 'calls', 'Calls of models. `error` is empty for a success.');
const usageMetrics: readonly CellMetric[] = [
  counter('easegress_ai_input_tokens_total', 'input', 'Input tokens, including cached ones.'),
  counter('easegress_ai_output_tokens_total', 'output', 'Output tokens, including reasoning.'),
  counter('easegress_ai_cache_read_tokens_total', 'cacheRead', "Input tokens from the provider's cache."),
  counter('easegress_ai_cache_write_tokens_total', 'cacheWrite', "Input tokens written to the provider's cache."),
  counter('easegress_ai_cost_usd_total', 'cost', 'Estimated cost of the calls with a known price.'),
  counter('easegress_ai_unpriced_requests_total', 'unpriced', 'Calls that used tokens at an unknown price.'),
  counter('easegress_ai_estimated_requests_total', 'estimated', 'Calls whose tokens the gateway had to estimate.'),
  { name: 'easegress_ai_time_to_first_token_seconds', help: 'Time until a stream has generated text.', ...firstToken },
  { name: 'easegress_ai_request_duration_seconds', help: 'Duration of successful calls.', ...duration },
];
const easegressSuccessMetrics: readonly CellMetric[] = [
  counter('ai_gateway_success_request', 'calls', 'Successful calls of the provider.'),
  counter('ai_gateway_prompt_tokens', 'input', 'Input tokens of successful calls.'),
  counter('ai_gateway_completion_tokens', 'output', 'Output tokens of successful calls.'),
  { name: 'ai_gateway_requests_duration', help: 'Duration of successful calls in milliseconds.', ...successMs },
];
const results: Readonly<Record<string, string>> = { '': '', cancelled: 'clientError', provider_error: 'providerError' };

/** `instanceName` is null without --easegress-metrics. */
export function* usageText(rows: readonly UsageRow[], format: Format, instanceName: string | null): Generator<string> {
  function* text(
    metrics: readonly CellMetric[],
    sums: UsageRow[],
    formatLabels: (labels: UsageRow['labels']) => string = labelText,
  ) {
    for (const metric of metrics) {
      yield familyHead(metric, 'cell' in metric ? 'counter' : 'histogram', format);
      const total = 'cell' in metric ? metric.cell : metric.first + metric.bounds.length + 1;
      for (const { labels, cells } of sums)
        yield cells[total] === 0 ? '' : formatCells(metric, formatLabels(labels), (at) => cells[at] ?? 0);
    }
  }
  if (rows.length === 0) return;
  yield* text([requests], sumUsage(rows, ['controller', 'consumer', 'model', 'provider', 'error']));
  yield* text(usageMetrics, sumUsage(rows, ['controller', 'consumer', 'model', 'provider']));
  if (instanceName === null) return;

  const common = { kind: 'AIGatewayController', clusterName: 'easegress', clusterRole: 'primary', instanceName };
  const formatEasegressLabels = ({ target: model = '', api: respType = '', ...rest }) =>
    labelText({ ...common, ...rest, model, respType });
  const by = ['provider', 'providerType', 'baseUrl', 'target', 'api'] as const;
  const sent = rows.flatMap(({ labels, cells }) =>
    labels.provider === ''
      ? []
      : { labels: { ...labels, error: results[labels.error ?? ''] ?? 'internalError' }, cells },
  );
  const succeeded = sent.filter(({ labels }) => labels.error === '');
  const failed = counter('ai_gateway_failed_request', 'failed', 'Failed calls of the provider.');
  yield* text(
    [counter('ai_gateway_total_request', 'calls', 'Calls of the provider.')],
    sumUsage(sent, by),
    formatEasegressLabels,
  );
  yield* text([failed], sumUsage(sent, [...by, 'error']), formatEasegressLabels);
  yield* text(easegressSuccessMetrics, sumUsage(succeeded, by), formatEasegressLabels);
}
