// A call as the access log and its span show it. Names that begin with `gen_ai` follow OpenTelemetry's conventions.

import type { Operation } from '#proxy/pipeline/request-trace.ts';
import { type CallMeasurements, type FinishedCall, sumCharges } from './finished-call.ts';

type Names = Readonly<Record<string, string>>;

const operations: Names = { messages: 'chat', responses: 'chat', completions: 'text_completion' };
const providers: Names = {
  azure: 'azure.ai.openai',
  bedrock: 'aws.bedrock',
  gemini: 'gcp.gemini',
  mistral: 'mistral_ai',
};

export function operationOf(call: FinishedCall, measurements: CallMeasurements): Operation {
  const { api, attempt, error } = call;
  const name = operations[api.name] ?? api.name;
  return {
    name: measurements.target === '' ? name : `${name} ${measurements.target}`,
    durationMs: measurements.durationMs,
    error,
    hasFailedLate: error !== '' && error !== 'cancelled' && attempt?.plan.reply.status === 200,
    attributes: () => attributesOf(name, call, measurements),
  };
}

function attributesOf(
  name: string,
  { attempt, consumer, model, charges, error }: FinishedCall,
  measurements: CallMeasurements,
) {
  const { controller, target, firstTokenMs } = measurements;
  const { tokens, cost, unpriced } = sumCharges(charges);
  const provider = attempt?.plan.target.provider.spec;
  const all: Record<string, string | number> = { 'gen_ai.operation.name': name, 'easegress.ai.controller': controller };
  if (consumer !== '') all['easegress.ai.consumer'] = consumer;
  if (model !== undefined) all['easegress.ai.model'] = model.name;
  if (provider !== undefined) {
    all['easegress.ai.provider'] = provider.name;
    all['gen_ai.provider.name'] = providers[provider.providerType] ?? provider.providerType;
    all['gen_ai.request.model'] = target;
    all['gen_ai.usage.input_tokens'] = tokens.input;
    all['gen_ai.usage.output_tokens'] = tokens.output;
  }
  if (tokens.cacheRead > 0) all['gen_ai.usage.cache_read.input_tokens'] = tokens.cacheRead;
  if (tokens.cacheWrite > 0) all['gen_ai.usage.cache_creation.input_tokens'] = tokens.cacheWrite;
  if (firstTokenMs !== null) all['gen_ai.response.time_to_first_chunk'] = Math.round(firstTokenMs * 1000) / 1e6;
  if (tokens.isEstimated) all['easegress.ai.usage'] = 'estimated';
  if (cost !== null) all['easegress.ai.cost_usd'] = Math.round(cost * 1e10) / 1e10;
  // Without any price, the absent cost says so. A partial cost needs a mark.
  if (cost !== null && unpriced > 0) all['easegress.ai.unpriced_tokens'] = unpriced;
  if (error !== '') all['easegress.ai.error'] = error;
  return all;
}
