// The main thread's part of the AI gateway: the totals of usage, their metrics, and the operator's questions.

import { providersQuestion, usageQuestion, type UsageRow } from '#proxy/common/contract/reports/ai-usage.ts';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';

export const aiGateway: ProxyFeature = {
  async start({ serving, metrics, settings }) {
    const [{ UsageTable }, { usageText }] = await Promise.all([import('./usage-table.ts'), import('./metrics.ts')]);
    const { fleet, threads } = serving.runtime;
    const table = new UsageTable(() => performance.now());
    threads.listeners.set('aiUsage', (rows: UsageRow[]) => table.add(rows));
    metrics.collect((format) => usageText(table.rows(), format, settings.easegressMetrics ? settings.name : null));
    fleet.answersTo('aiUsage', (input) => table.answer(usageQuestion.parse(input)));
    fleet.answersTo(
      'aiProviders',
      async (input) => (await threads.ask('aiProviders', providersQuestion.parse(input)))[0] ?? [],
    );
    return {};
  },
};
