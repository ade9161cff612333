// The usage of one answer, from whichever form a provider reports it in.

import { isMapping, type Mapping, mappingOf, mappingsIn, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Format } from '../providers/presets.ts';
import { membersOf, valueAt, valueEnd } from './json-members.ts';

export const tokenKinds = ['input', 'output', 'cacheRead', 'cacheWrite'] as const;

export class Tokens {
  /** Includes `cacheRead` and `cacheWrite`, as OpenAI counts. */
  input = 0;
  output = 0;
  cacheRead = 0;
  cacheWrite = 0;
  /** Set by `complete()` if the provider did not report all of it. */
  isEstimated = false;
  /** The output tokens so far, estimated from the bytes received. */
  estimatedOutput = 0;
  /** The shares of the totals that the provider attributes to a model by name, such as an advisor. */
  byModel: readonly { readonly model: string; readonly tokens: Tokens }[] = [];
  /** The provider has reported usage, which may be incomplete. */
  isReported = false;

  get uncached(): number {
    return Math.max(0, this.input - this.cacheRead - this.cacheWrite);
  }

  add(other: Tokens): void {
    for (const kind of tokenKinds) this[kind] += other[kind];
    this.isEstimated ||= other.isEstimated;
  }

  /** Streams report running totals, so later numbers replace earlier ones. */
  take(usage: unknown, format: Format, toolUsage?: unknown): void {
    if (!isMapping(usage)) return;
    this.isReported = true;
    const iterations = mappingsIn(usage['iterations']);
    // Providers leave compaction, advisors and generated images out of their totals.
    const apart = iterations.filter(({ type }) => type !== 'message' && type !== 'fallback_message');
    const parts = [usage, ...apart, mappingOf(memberOf(toolUsage, 'image_gen'))];
    // The iterations also have the attempts of models that declined to answer.
    const sum = (name: string): number => Math.max(sumOf(parts, name), sumOf(iterations, name));
    if (iterations.length > 0) this.byModel = iterations.flatMap((part) => shareOf(part, format));
    const input = sum('prompt_tokens') || sum('input_tokens');
    this.output = sum('completion_tokens') || sum('output_tokens') || this.output;
    if (format === 'anthropic') {
      const uncached = input || this.uncached;
      this.cacheRead = sum('cache_read_input_tokens') || this.cacheRead;
      this.cacheWrite = sum('cache_creation_input_tokens') || this.cacheWrite;
      this.input = uncached + this.cacheRead + this.cacheWrite;
      return;
    }
    const total = count(usage['total_tokens']);
    this.input = input || this.input || Math.max(0, total - this.output);
    // Gemini has the tokens of reasoning only in the total.
    this.output = Math.max(this.output, total - this.input);
    const details = mappingOf(usage['prompt_tokens_details'] ?? usage['input_tokens_details']);
    this.cacheRead = count(details['cached_tokens'] ?? usage['num_cached_tokens']);
    this.cacheWrite = count(details['cache_write_tokens']);
  }

  /** `bytes` is a JSON response, or only its start and its end. */
  readFromBody(bytes: Buffer, format: Format, isWhole: boolean): void {
    if (isWhole) {
      const members = membersOf(bytes)?.members ?? [];
      const field = (wanted: string): unknown =>
        valueAt(
          bytes,
          members.findLast(({ name }) => name === wanted),
        );
      return this.take(field('usage'), format, field('tool_usage'));
    }
    const name = bytes.lastIndexOf('"usage":');
    const start = name === -1 ? -1 : bytes.indexOf('{', name);
    if (start !== -1) this.take(valueAt(bytes, { start, end: valueEnd(bytes, start) }), format);
  }

  /** Estimates the counts if the provider reported none, or if the answer broke off. */
  complete(estimatedInput: number, isWhole: boolean): void {
    if (isWhole && this.isReported) return;
    this.isEstimated = true;
    this.input ||= estimatedInput;
    this.output = Math.max(this.output, Math.ceil(this.estimatedOutput));
  }
}

function shareOf(iteration: Mapping, format: Format): Tokens['byModel'] {
  const [model, tokens] = [textOf(iteration['model']), new Tokens()];
  tokens.take(iteration, format);
  return model === '' ? [] : [{ model, tokens }];
}

function sumOf(parts: readonly Mapping[], name: string): number {
  return parts.reduce((all, part) => all + count(part[name]), 0);
}

function count(value: unknown): number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0 ? value : 0;
}
