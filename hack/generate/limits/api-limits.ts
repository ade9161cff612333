// The rows of the limits page for consumers, OpenAPI documents and the firewall.

import { maxConsumers } from '#operator/features/consumers/compile/directory.ts';
import { ledgers } from '#proxy/common/contract/reports/budgets.ts';
import { apiProblemLimits } from '#proxy/common/contract/reports/api-problems.ts';
import { wafLimits } from '#proxy/common/contract/reports/firewall.ts';
import { count, size } from '../amounts.ts';
import { table } from '../markdown.ts';
import { aiRows } from './ai-limits.ts';
import { grpcJsonRows } from './grpc-json-limits.ts';
import { maxParts } from '#operator/features/openapi/compile/document.ts';
import { maxPatternSize } from '#operator/features/openapi/compile/schemas.ts';
import { maxDocumentBytes } from '#operator/resources/named-file.ts';
import { jsonLimits } from '#proxy/common/primitives/strict-json.ts';
import { validationLimits } from '#proxy/filters/open-api-validator/json-schema/validation.ts';
import { maxBatch } from '#proxy/filters/operations/graphql.ts';
import { maxTokens } from '#proxy/filters/operations/root-fields.ts';
import { maxEventBytes } from '#proxy/toolkit/event-stream.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';

export function apiSections(head: string[]): string {
  return `## Published APIs\n\n${table(head, apiRows())}\n## JSON to gRPC\n\n${table(head, grpcJsonRows)}\n## Firewall\n\n${table(head, firewallRows())}\n## AI gateway\n\n${table(head, aiRows(size))}`;
}

function apiRows(): (readonly [string, string, string, string])[] {
  const { steps, stepsPerByte, maxSteps } = validationLimits;
  return [
    ['Consumers of a namespace', count(maxConsumers), 'none', 'the newest get `TooManyConsumers`'],
    [
      'totals of all Consumers that were active in this month or the last; one each, or up to four with language models',
      count(ledgers.usage.pages * ledgers.usage.pageSize),
      'none',
      'those of deleted Consumers are dropped. Further ones are not counted, and get 503 if they have a quota',
    ],
    [
      "an OpenAPI document: its file; the schemas, parameters and paths of requests; its patterns' characters",
      `${size(maxDocumentBytes)}; ${count(maxParts)}; ${count(maxPatternSize)}`,
      'none',
      'it is refused',
    ],
    [
      'a JSON body that OpenAPIValidator or Operations reads: size; values; depth',
      `${size(maxWholeBody)}; ${count(jsonLimits.values)}; ${jsonLimits.depth}`,
      'none',
      '413; 400; 400',
    ],
    [
      'a GraphQL request that Operations reads: tokens; requests in a batch',
      `${count(maxTokens)}; ${count(maxBatch)}`,
      'none',
      '400 with `allow` or a limit for operations; otherwise it passes without a name',
    ],
    [
      'with `allow`: a list of MCP tools, or an event of a stream that can have one',
      size(maxEventBytes),
      'none',
      'the response is aborted',
    ],
    [
      'steps to validate a request, about one for each schema and value',
      `${count(steps)} and ${stepsPerByte} per byte, up to ${count(maxSteps)}`,
      'none',
      '413, and the event `too_costly`; also for texts that are too long for their patterns',
    ],
    [
      'groups of problems in `mode: log`',
      `${apiProblemLimits.groupsOfFilter} each for ${apiProblemLimits.filters} filters`,
      'none',
      'the oldest are dropped, and the console says that its view is incomplete',
    ],
  ];
}

function firewallRows(): (readonly [string, string, string, string])[] {
  const { queuedRequests, queuedBytes, ruleSets, moduleBytes, heapBytes, groupsOfFilter, filtersWithHits } = wafLimits;
  return [
    [
      'queued requests',
      `${count(queuedRequests)}, or ${size(queuedBytes)}`,
      'none',
      'detection is skipped; then the busiest namespace gets 503',
    ],
    [
      'a small request',
      `${size(wafLimits.smallRequestBytes)}, with ${wafLimits.bytesOfValue} bytes added for each value`,
      'none',
      'it waits behind small ones',
    ],
    ['loaded rule sets', count(ruleSets), 'none', 'others load on demand, slowly'],
    ['memory of a thread', size(moduleBytes + heapBytes), 'none', 'it restarts'],
    ['groups of hits', `${groupsOfFilter} each for ${filtersWithHits} filters`, 'none', 'the oldest are dropped'],
  ];
}
