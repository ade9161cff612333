// How providers and models differ from the APIs that they imitate. A new difference is a row in `exceptions`; until a release
// has it, users can often help themselves with `setFields` and `removeFields` of a target.

export interface Quirks {
  readonly maxTokensField: 'max_tokens' | 'max_completion_tokens';
  /** A stream only reports its usage if `stream_options` asks for it. */
  readonly needsUsageRequest: boolean;
  /** The role of a system message after the start. Many chat templates only take `system` first. */
  readonly lateSystemRole: 'system' | 'user';
  /** Whether a message of the user may directly follow a tool's result. */
  readonly takesUserAfterTool: boolean;
  /** IDs of tool calls must be nine letters or digits. */
  readonly needsShortCallIds: boolean;
  /** The field for reasoning of earlier turns. `asReceived` is the field in which it came. */
  readonly reasoningField: 'asReceived' | 'reasoning' | 'reasoning_content' | 'none';
  /** The only `reasoning_effort` that is accepted together with tools. */
  readonly effortWithTools?: 'none';
  /** Anthropic's format has its own base path: the end of the path for OpenAI's format, and what replaces it. */
  readonly anthropicPath?: readonly [RegExp, string];
}

const defaults: Quirks = {
  maxTokensField: 'max_tokens',
  needsUsageRequest: true,
  lateSystemRole: 'user',
  takesUserAfterTool: true,
  needsShortCallIds: false,
  reasoningField: 'asReceived',
};

/** A row applies if the provider's type, its host or the model matches. Later rows win. */
const exceptions: readonly (readonly [{ type?: string; host?: RegExp; model?: RegExp }, Partial<Quirks>])[] = [
  [
    { type: 'azure', host: /\.openai\.com$/ },
    { maxTokensField: 'max_completion_tokens', lateSystemRole: 'system' },
  ],
  [{ type: 'azure' }, { anthropicPath: [/\/openai(?:\/v1|\/deployments\/[^/]+)?$/, '/anthropic/v1'] }],
  [{ type: 'bedrock' }, { anthropicPath: [/\/(?:openai\/v1|anthropic)$/, '/anthropic/v1'] }],
  [{ host: /^bedrock-mantle\..*\.api\.aws$/ }, { anthropicPath: [/^.*$/, '/anthropic/v1'] }],
  [{ host: /\.deepseek\.com$/ }, { anthropicPath: [/^\/v1$/, '/anthropic/v1'], reasoningField: 'reasoning_content' }],
  [{ host: /\.aliyuncs\.com$/ }, { anthropicPath: [/^\/compatible-mode\/v1$/, '/apps/anthropic/v1'] }],
  [{ host: /\.(?:groq\.com|cerebras\.ai)$/ }, { reasoningField: 'reasoning' }],
  [
    { type: 'mistral', host: /\.mistral\.ai$/ },
    { needsUsageRequest: false, reasoningField: 'none' },
  ],
  [
    { type: 'mistral', model: /(?:mi|mini|magi|dev|code)stral|[mp]ixtral/i },
    { takesUserAfterTool: false, needsShortCallIds: true, lateSystemRole: 'user' },
  ],
  // GPT-5.4 and all later versions. At Azure, `gpt-35` and `gpt-41` mean 3.5 and 4.1. In `gpt-7b` the number is a size.
  [{ model: /^gpt-(?:5\.(?:[4-9]|\d\d)|(?:[6-9]|[12]\d)(?![\db]))/i }, { effortWithTools: 'none' }],
];

export function quirksOf(type: string, host: string, model = ''): Quirks {
  const quirks = { ...defaults };
  for (const [when, changes] of exceptions)
    if (when.type === type || when.host?.test(host) || when.model?.test(model)) Object.assign(quirks, changes);
  return quirks;
}
