// The usage of language models, for those who may get its AIGatewayController.

import { z } from 'zod';
import { readAnswers } from '#operator/fleet/publish/ask-fleet.ts';
import { countsOf, meanOf, sumUsage, usageAnswer, type UsageRow } from '#proxy/common/contract/reports/ai-usage.ts';
import type { AiListing, AiRow } from '../api.ts';
import { coverageOf, listQuery, matcher, pageOf } from './listing.ts';
import type { ViewContext } from './view-context.ts';

export const aiQuery = listQuery.extend({ by: z.enum(['consumer', 'model', 'provider']).optional() });

export function visibleControllers({ catalogue, rights }: ViewContext): string[] {
  const visible = catalogue.objects.filter((object) => object.kind === 'AIGatewayController' && rights.object(object));
  return visible.map(({ namespace, name }) => `${namespace}/${name}`);
}

export async function listAiUsage(context: ViewContext, query: z.infer<typeof aiQuery>): Promise<AiListing> {
  const question = { by: ['controller', 'consumer', 'model', 'provider'], controllers: visibleControllers(context) };
  const { answers, missing } = readAnswers(await context.control.askFleet('aiUsage', question), usageAnswer);
  const matches = matcher(query.q);
  const all = answers.flatMap(({ value }) => value.rows);
  const found = all.filter(({ labels }) => matches(Object.values(labels).join(' ').toLowerCase()));
  const rows = sumUsage(found, query.by === undefined ? ['controller', 'consumer', 'model'] : ['controller', query.by])
    .map(rowOf)
    .toSorted((a, b) => b.cost - a.cost || b.input + b.output - a.input - a.output);
  const isPartial = answers.some(({ value }) => value.isCut);
  const coverage = coverageOf({ proxies: answers.length, missing, isPartial }, context.rights);
  return { ...pageOf(rows, query, (row) => row), sum: sumUsage(found, []).map(rowOf)[0] ?? null, coverage };
}

function rowOf(row: UsageRow): AiRow {
  const seconds = meanOf(row, 'firstToken');
  return { labels: row.labels, ...countsOf(row), firstTokenMs: seconds === null ? null : seconds * 1000 };
}
