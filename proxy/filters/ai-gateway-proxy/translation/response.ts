// Translates a whole answer of OpenAI's chat into a message of Anthropic. stream.ts shares its parts.

import { randomUUID } from 'node:crypto';
import { isMapping, type Mapping, mappingOf, mappingsIn, textOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import { ApiError } from '../formats/apis.ts';
import { finishError } from '../formats/provider-error.ts';
import type { Tokens } from '../formats/tokens.ts';

/**
 * Clients only send reasoning back if it has a signature. The gateway's signature records in which field the provider
 * sent the reasoning.
 */
export const ownSignatures = { reasoning_content: 'easegress', reasoning: 'easegress-reasoning' };
const extraMark = '__extra_';
const encodedMark = 'encoded__';

const encode = (text: string): string => Buffer.from(text).toString('base64url');
const decode = (text: string): string => Buffer.from(text, 'base64url').toString();

/** Throws ApiError. */
export function messageText(completion: Mapping, tokens: Tokens): string {
  const [{ message, finish_reason: finish } = {}] = mappingsIn(completion['choices']);
  if (!isMapping(message))
    throw new ApiError(502, 'invalid_response', 'the response of the provider is no chat completion');
  const { thinking, signature, text, calls } = partsOf(message);
  const content = [
    ...(thinking === '' ? [] : [JSON.stringify({ type: 'thinking', thinking, signature })]),
    ...(text === '' ? [] : [JSON.stringify({ type: 'text', text })]),
    ...calls.map((call) => {
      const input = argumentsOf(call) || '{}';
      const isValid = isMapping(tryJson(input));
      if (!isValid && finish !== 'length')
        throw new ApiError(502, 'invalid_response', 'the arguments of a tool call are no JSON object');
      // As text, so that large numbers stay exact.
      return `${JSON.stringify(toolUseOf(call)).slice(0, -1)},"input":${isValid ? input : '{}'}}`;
    }),
  ];
  const head = {
    ...messageEnvelope(completion),
    stop_reason: stopReasonOf(finish, calls.length > 0),
    usage: usageOf(tokens),
  };
  return `${JSON.stringify(head).slice(0, -1)},"content":[${content.join()}]}`;
}

/** The reasoning, text and tool calls in a chat message, or in a delta of a stream. */
export function partsOf({ content, refusal, reasoning, reasoning_content: thinking, tool_calls: calls }: Mapping) {
  // Only the text of parts is kept, so the reasoning that Mistral sends as parts of `content` is left out.
  const text = textOf(content) || mappingsIn(content).reduce((all, part) => all + textOf(part['text']), '');
  const signature = thinking ? ownSignatures.reasoning_content : ownSignatures.reasoning;
  return {
    thinking: textOf(thinking || reasoning),
    signature,
    text: text || textOf(refusal),
    calls: mappingsIn(calls),
  };
}

export function messageEnvelope({ id, model }: Mapping): Mapping {
  return {
    id: textOf(id) || `msg_${randomUUID()}`,
    type: 'message',
    role: 'assistant',
    model,
    stop_reason: null,
    stop_sequence: null,
    stop_details: null,
    container: null,
  };
}

export function argumentsOf(call: Mapping): string {
  const value = mappingOf(call['function'])['arguments'];
  return isMapping(value) ? JSON.stringify(value) : textOf(value);
}

/** Gemini wants the signature in `extra_content` back in the next turn, and the ID is all that clients keep. */
export function toolUseOf({ id, function: called, extra_content: extra }: Mapping): Mapping {
  const suffix = isMapping(extra) ? extraMark + encode(JSON.stringify(extra)) : '';
  const own = textOf(id) || `toolu_${randomUUID().slice(-12)}`;
  return {
    type: 'tool_use',
    caller: { type: 'direct' },
    // Anthropic refuses other characters, and the next turn may fall back to it.
    id: (/^[\w-]+$/.test(own) ? own : encodedMark + encode(own)) + suffix,
    name: mappingOf(called)['name'],
  };
}

/** Reverses `toolUseOf`: recovers the provider's ID and `extra_content` from the ID that the client sends back. */
export function providerCallOf(id: string): { readonly id: string; readonly extra_content?: unknown } {
  const at = id.indexOf(extraMark);
  const own = at === -1 ? id : id.slice(0, at);
  return {
    id: own.startsWith(encodedMark) ? decode(own.slice(encodedMark.length)) : own,
    ...(at !== -1 && { extra_content: tryJson(decode(id.slice(at + extraMark.length))) }),
  };
}

/** Some providers say `stop` after a tool call, or report a failure only here. Throws ApiError. */
export function stopReasonOf(finish: unknown, hasCalls: boolean): string {
  const error = finishError(finish);
  if (error !== null) throw error;
  if (finish === 'length' || finish === 'model_length') return 'max_tokens';
  if (finish === 'content_filter') return 'refusal';
  // A stop sequence also gives `end_turn`, because OpenAI's chat API does not say whether a stop sequence ended the
  // response.
  return hasCalls ? 'tool_use' : 'end_turn';
}

export function usageOf({ uncached, output, cacheRead, cacheWrite }: Tokens): Mapping {
  return {
    input_tokens: uncached,
    output_tokens: output,
    cache_read_input_tokens: cacheRead,
    cache_creation_input_tokens: cacheWrite,
  };
}
