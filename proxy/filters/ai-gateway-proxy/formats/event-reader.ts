// Follows a provider's stream of events: its usage, its errors, and whether it came to a proper end. Events keep their bytes,
// as Latin-1 text, and most are never parsed. Only whole events pass, so the gateway can always add one of its own.

import { listOf, type Mapping, mappingOf, memberOf, textOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import type { Format } from '../providers/presets.ts';
import { ApiError, statusOfErrorType } from './apis.ts';
import type { Tokens } from './tokens.ts';

/** An event of the Responses API repeats the whole response, with its images. */
export const maxEventBytes = 16 * 1024 * 1024;

const boundary = /\n\r?\n/g;
const notable =
  /"usage":\s*\{|"error"|"finish_reason":\s*"|"message_stop"|"response\.(?:completed|incomplete|failed)"|\[DONE\]/;
const generated = /(?:"(?:content|text|arguments|reasoning|reasoning_content|thinking|partial_json|delta)":\s*")(?!")/g;
const lastEvents: readonly unknown[] = ['message_stop', 'response.completed', 'response.incomplete', 'response.failed'];

interface ReaderOptions {
  readonly format: Format;
  readonly tokens: Tokens;
  /** The client did not ask for the event that only has the usage. */
  readonly hidesUsage: boolean;
  /** Returns the text that replaces an event. */
  readonly translate?: ((data: Mapping) => string) | undefined;
}

export class EventReader {
  /** The answer is whole, although its usage may still follow. */
  isFinished = false;
  /** An event says that the answer failed, and the client gets it as it is. */
  hasFailed = false;
  /** Nothing is read after it. */
  error: ApiError | null = null;
  private readonly options: ReaderOptions;
  private pending = '';
  /** The end of `pending`, in which a boundary may begin. */
  private tail = '';

  constructor(options: ReaderOptions) {
    this.options = options;
  }

  /** Returns what the client gets for these bytes. */
  read(data: Buffer): Buffer {
    const fresh = data.toString('latin1');
    const text = this.tail + fresh;
    let from = this.tail.length;
    let out = '';
    boundary.lastIndex = 0;
    while (this.error === null && boundary.test(text)) {
      out += this.event(this.pending + text.slice(from, boundary.lastIndex));
      this.pending = '';
      from = boundary.lastIndex;
    }
    this.pending += text.slice(from);
    this.tail = text.slice(text.length - Math.min(2, this.pending.length));
    if (this.pending.length > maxEventBytes)
      this.error = new ApiError(502, 'response_too_large', 'an event of the provider is too large');
    if (this.options.translate !== undefined) return Buffer.from(out);
    return out === fresh ? data : Buffer.from(out, 'latin1');
  }

  /** Some servers leave out the empty line after their last event. */
  end(): Buffer {
    const data = dataOf(this.pending);
    return this.read(Buffer.from(data === '[DONE]' || (data !== '' && tryJson(data) !== undefined) ? '\n\n' : ''));
  }

  private event(event: string): string {
    const { format, tokens, hidesUsage, translate } = this.options;
    // Comments are no content, and the gateway sends its own.
    if (!event.startsWith('data:') && !/(?:\n|^\xef\xbb\xbf)data:/.test(event)) return '';
    tokens.estimatedOutput += estimate(event);
    if (translate === undefined && !notable.test(event)) return event;
    const text = dataOf(event);
    const data = mappingOf(text === '[DONE]' ? null : tryJson(text));
    if ((data['error'] ?? null) !== null || data['type'] === 'error') {
      this.error = providerError(data);
      return '';
    }
    const choices = listOf(data['choices']);
    const usage = data['usage'] ?? memberOf(data['message'] ?? data['response'], 'usage') ?? null;
    tokens.take(usage, format);
    this.hasFailed ||= data['type'] === 'response.failed';
    this.isFinished ||=
      text === '[DONE]' ||
      lastEvents.includes(data['type']) ||
      choices.some((one) => Boolean(memberOf(one, 'finish_reason')));
    return translate?.(data) ?? (hidesUsage && usage !== null && choices.length === 0 ? '' : event);
  }
}

/** Tokens in the first text of an event. */
function estimate(event: string): number {
  generated.lastIndex = 0;
  if (!generated.test(event) || /^event: ?response\.(?![\w.]*delta)/.test(event)) return 0;
  let end = generated.lastIndex;
  while (end < event.length && event[end] !== '"') end += event[end] === '\\' ? 2 : 1;
  return Math.max(1, (end - generated.lastIndex) / 4);
}

function dataOf(event: string): string {
  const text = /[\x80-\xff]/.test(event) ? Buffer.from(event, 'latin1').toString().trimStart() : event;
  if (text.startsWith('data:') && text.indexOf('\n') === text.length - 2) return text.slice(5).trim();
  let data = '';
  for (const line of text.split('\n')) if (line.startsWith('data:')) data += `${line.slice(5)}\n`;
  return data.trim();
}

/** From the body of a response, or from an event, which has no status. */
export function providerError(body: unknown, status?: number): ApiError {
  const outer: unknown = Array.isArray(body) ? body[0] : body;
  const error = memberOf(outer, 'error') ?? outer;
  const { type, code, message = error } = mappingOf(error);
  const stated =
    typeof code === 'number' && Number.isInteger(code) && code >= 400 && code < 600 ? code : statusOfErrorType(type);
  const text = textOf(message).slice(0, 4096) || 'the provider failed';
  return new ApiError(status ?? stated ?? 502, 'provider_error', text);
}
