// Translates a request for Anthropic's messages into one for OpenAI's chat. A field that would change the answer and has no
// counterpart is refused by name. Equal requests give equal bytes, which the prompt caches of providers need.

import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { isMapping, type Mapping, mappingOf, textOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import { ApiError, invalid } from '../formats/apis.ts';
import type { ClientRequest } from '../formats/client-request.ts';
import { maxMembers, memberNamed, membersOf } from '../formats/json-members.ts';
import type { Quirks } from '../providers/quirks.ts';
import { ownSignatures, providerCallOf } from './response.ts';
import { inAcceptedOrder } from './roles.ts';

/** Fields about billing, caching and context trimming, which are dropped without an error. */
const ignored = new Set(['metadata', 'service_tier', 'speed', 'diagnostics', 'cache_control', 'context_management']);
/** Claude Code begins its system prompt with this line. It changes with each request, which defeats prefix caches. */
const billingLine = /^x-anthropic-billing-header:.*\s*/i;

/** Throws ApiError. */
export function chatRequest({ bytes, members, isStream }: ClientRequest, model: string, quirks: Quirks): Buffer {
  const body = tryJson(bytes.toString());
  if (!isMapping(body)) throw new ApiError(400, 'invalid_json', 'the body is not a JSON object');
  const { model: _model, stream: _stream, system, messages, tools, tool_choice, ...settings } = body;
  const { max_tokens, temperature, top_p, stop_sequences, thinking, output_config, ...rest } = settings;
  if (isMapping(rest['thread'])) {
    // With this code, Anthropic's SDKs repeat the request with its whole history instead of a thread.
    const extraFields = { code: 'thread_unsupported_request' };
    throw new ApiError(400, 'invalid_request', untranslatable('thread').message, { extraFields });
  }
  refuseUnknownFields(rest, '');
  const { effort, format, ...restOfOutput } = mappingOf(output_config);
  refuseUnknownFields(restOfOutput, 'output_config.');
  const instructions = joinTexts(system ?? '', 'system').replace(billingLine, '');
  const [offered, choice] = [itemsOf(tools ?? [], 'tools'), mappingOf(tool_choice)];
  // llama.cpp ignores a choice by name. Requiring the only tool has the same effect.
  const isWanted = offered.map(([{ name }]) => choice['type'] !== 'tool' || name === choice['name']);
  const functions = translateTools(bytes, members.get('TOOLS')?.start, offered).filter((_, index) => isWanted[index]);
  if (choice['type'] === 'tool' && functions.length === 0) throw invalid('tool_choice.name', 'must be one of `tools`');
  const turns = itemsOf(messages, 'messages').flatMap(([message, at]) => translateMessage(message, at, quirks));
  const askedEffort = effort === 'max' || effort === 'xhigh' ? 'high' : (effort ?? effortOf(mappingOf(thinking)));
  const text = JSON.stringify({
    model,
    messages: inAcceptedOrder([{ role: 'system', content: instructions }, ...turns], quirks),
    [quirks.maxTokensField]: max_tokens,
    temperature,
    top_p,
    stop: stop_sequences,
    reasoning_effort: functions.length === 0 ? askedEffort : (quirks.effortWithTools ?? askedEffort),
    ...(isMapping(format) && {
      response_format: { type: 'json_schema', json_schema: { name: 'answer', schema: format['schema'] } },
    }),
    ...(functions.length > 0 && isMapping(tool_choice) && translateToolChoice(tool_choice)),
    ...(isStream && { stream: true, stream_options: quirks.needsUsageRequest ? { include_usage: true } : undefined }),
  });
  return Buffer.from(functions.length === 0 ? text : `${text.slice(0, -1)},"tools":[${functions.join()}]}`);
}

function untranslatable(field: string, value?: unknown): ApiError {
  const what = value === undefined ? '' : `is ${JSON.stringify(value).slice(0, 80)}, which `;
  return invalid(field, `${what}cannot be translated for this model's provider; remove it, or use another model`);
}

function refuseUnknownFields(fields: Mapping, at: string): void {
  const other = Object.keys(fields).find((name) => !ignored.has(name) && fields[name] !== null);
  if (other !== undefined) throw untranslatable(at + other.slice(0, 80));
}

/** The objects of a list, each with its field path for error messages. */
function itemsOf(list: unknown, at: string): [Mapping, string][] {
  if (!Array.isArray(list) || !list.every(isMapping)) throw invalid(at, 'must be a list of objects');
  return list.map((item, index) => [item, `${at}[${index}]`]);
}

function blocksOf(content: unknown, at: string): [Mapping, string][] {
  return itemsOf(typeof content === 'string' ? [{ type: 'text', text: content }] : content, at);
}

function joinTexts(content: unknown, at: string): string {
  if (typeof content === 'string') return content;
  const texts = blocksOf(content, at).map(([{ type = null, text }, path]) => {
    if (type !== 'text') throw untranslatable(`${path}.type`, type);
    return textOf(text);
  });
  return texts.join('\n');
}

function translateMessage({ role = null, content }: Mapping, at: string, quirks: Quirks): Mapping[] {
  if (role !== 'user' && role !== 'assistant' && role !== 'system') throw untranslatable(`${at}.role`, role);
  if (typeof content === 'string' || role === 'system') return [{ role, content: joinTexts(content, `${at}.content`) }];
  const blocks = blocksOf(content, `${at}.content`);
  return role === 'user' ? userMessages(blocks, quirks) : [assistantMessage(blocks, quirks)];
}

/**
 * In OpenAI's format, tool results must directly follow their calls and hold only text, so their images move to a user
 * message.
 */
function userMessages(blocks: readonly [Mapping, string][], quirks: Quirks): Mapping[] {
  const results: Mapping[] = [];
  const isText = ({ type }: Mapping): boolean => type === 'text';
  const parts = blocks.flatMap(([block, at]) => {
    if (block['type'] !== 'tool_result') return [translatePart(block, at)];
    const inner = blocksOf(block['content'] ?? '', `${at}.content`).map((one) => translatePart(...one));
    const content =
      (block['is_error'] === true || block['status'] === 'failed' ? 'Error: ' : '') +
      joinTexts(inner.filter(isText), at);
    results.push({ role: 'tool', tool_call_id: callOf(block['tool_use_id'], quirks).id, content });
    return inner.filter((part) => !isText(part));
  });
  // Servers without image support often accept only a string as `content`.
  return parts.length === 0
    ? results
    : [...results, { role: 'user', content: parts.every(isText) ? joinTexts(parts, '') : parts }];
}

function translatePart({ type = null, text, source }: Mapping, at: string): Mapping {
  if (type === 'text') return { type, text };
  if (type !== 'image') throw untranslatable(`${at}.type`, type);
  const { type: form = null, url, media_type: mediaType, data } = mappingOf(source);
  if (form !== 'url' && form !== 'base64') throw untranslatable(`${at}.source.type`, form);
  return {
    type: 'image_url',
    image_url: { url: form === 'url' ? url : `data:${textOf(mediaType)};base64,${textOf(data)}` },
  };
}

/** Only reasoning that this gateway has translated is sent back. That of Anthropic's models means nothing to other models. */
function assistantMessage(blocks: readonly [Mapping, string][], quirks: Quirks): Mapping {
  let [content, reasoning] = ['', ''];
  let field = quirks.reasoningField;
  const calls: Mapping[] = [];
  for (const [{ type = null, text, thinking, signature, id, name, input = {} }, at] of blocks) {
    if (type === 'text') content += textOf(text);
    else if (type === 'tool_use')
      calls.push({
        ...callOf(id, quirks),
        type: 'function',
        function: { name, arguments: JSON.stringify(input) },
      });
    else if (type !== 'thinking' && type !== 'redacted_thinking') throw untranslatable(`${at}.type`, type);
    else if (Object.values(ownSignatures).includes(textOf(signature))) {
      reasoning += textOf(thinking);
      if (field === 'asReceived') field = signature === ownSignatures.reasoning ? 'reasoning' : 'reasoning_content';
    }
  }
  return {
    role: 'assistant',
    content,
    ...(reasoning !== '' && field !== 'none' && { [field]: reasoning }),
    tool_calls: calls.length === 0 ? undefined : calls,
  };
}

/** A conversation may have begun with another provider, whose IDs have another form. */
function callOf(id: unknown, quirks: Quirks): { readonly id: string } {
  const call = providerCallOf(textOf(id));
  return !quirks.needsShortCallIds || /^[a-z\d]{9}$/i.test(call.id) ? call : { id: sha256Hex(call.id).slice(0, 9) };
}

/** The tools as JSON texts in OpenAI's format. Each schema keeps the client's exact bytes. */
function translateTools(bytes: Buffer, start: number | undefined, tools: readonly [Mapping, string][]): string[] {
  if (tools.length > maxMembers) throw invalid('tools', `may have at most ${maxMembers} entries`);
  const places = tools.length === 0 ? [] : (membersOf(bytes, start)?.members ?? []);
  return tools.map(([{ type, name, description, strict }, at], index) => {
    if ((type ?? 'custom') !== 'custom') throw untranslatable(`${at}.type`, type);
    const schema = memberNamed(bytes, 'input_schema', places[index]?.start);
    if (schema === undefined || typeof name !== 'string') throw invalid(at, 'needs `name` and `input_schema`');
    const head = JSON.stringify({ name, description, strict }).slice(0, -1);
    return `{"type":"function","function":${head},"parameters":${bytes.toString('utf8', schema.start, schema.end)}}}`;
  });
}

function translateToolChoice({ type = null, disable_parallel_tool_use: isSerial }: Mapping): Mapping {
  if (!['auto', 'none', 'any', 'tool'].includes(textOf(type))) throw untranslatable('tool_choice.type', type);
  const choice = type === 'tool' || type === 'any' ? 'required' : type;
  return { tool_choice: choice, parallel_tool_calls: isSerial === true ? false : undefined };
}

function effortOf({ type, budget_tokens: budget }: Mapping): string | undefined {
  if (type !== 'enabled') return undefined;
  return Number(budget) < 4096 ? 'low' : Number(budget) < 16_384 ? 'medium' : 'high';
}
