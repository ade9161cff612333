// What the types of providers differ in: the URL of their API, the header of their key, and the formats that they speak.

export type Format = 'openai' | 'anthropic';

const presets = {
  openai: 'https://api.openai.com/v1',
  azure: 'https://openai.azure.com/openai/v1',
  anthropic: 'https://api.anthropic.com/v1',
  bedrock: 'https://bedrock-runtime.us-east-1.amazonaws.com/openai/v1',
  cohere: 'https://api.cohere.ai/compatibility/v1',
  deepseek: 'https://api.deepseek.com/v1',
  gemini: 'https://generativelanguage.googleapis.com/v1beta/openai',
  mistral: 'https://api.mistral.ai/v1',
  ollama: 'http://localhost:11434/v1',
  qwen: 'https://dashscope-intl.aliyuncs.com/compatible-mode/v1',
};

type ProviderType = keyof typeof presets;
export const providerTypes = Object.keys(presets) as ProviderType[];

interface ProviderSettings {
  readonly providerType: ProviderType;
  readonly baseURL?: string | undefined;
  readonly service?: object | undefined;
  readonly endpoint?: string | undefined;
  readonly deploymentID?: string | undefined;
  readonly apiVersion?: string | undefined;
  readonly formats?: readonly Format[] | undefined;
}

/**
 * Normalises the provider's URL. Users may omit the version or the whole path, as Easegress and Anthropic's SDK expect,
 * or paste the URL of an endpoint such as `/chat/completions`.
 */
export function baseUrlOf({ providerType, baseURL, endpoint }: ProviderSettings): URL {
  const usual = new URL(presets[providerType]);
  const url = new URL(baseURL ?? endpoint?.replace(/^(?:https:\/\/)?/, 'https://') ?? usual);
  const path = url.pathname
    .replace(/\/+$/, '')
    .replace(/\/chat\/completions$|(?<=\/v1)\/(?:completions|messages|responses|embeddings)$/, '');
  if (usual.pathname.startsWith(`${path}/`)) url.pathname = usual.pathname;
  else url.pathname = providerType === 'anthropic' ? path.replace(/(?:\/v1)?$/, '/v1') : path;
  return url;
}

export function formatsOf({ providerType, formats }: ProviderSettings): readonly Format[] {
  // Anthropic also has an endpoint for OpenAI's chat.
  return formats ?? (providerType === 'anthropic' ? ['anthropic', 'openai'] : ['openai']);
}

/** The path and query at the provider, for the path of an API such as `/chat/completions`. */
export function requestTarget(provider: ProviderSettings, path: string): string {
  const base = baseUrlOf(provider).pathname;
  if (provider.providerType !== 'azure') return base + path;
  const [, root = '', inUrl] = /^(.*?)(?:\/v1|\/deployments\/([^/]+))?$/.exec(base) ?? [];
  const { deploymentID = inUrl, apiVersion = '2024-10-21' } = provider;
  if (deploymentID === undefined || !/completions|embeddings/.test(path)) return `${root}/v1${path}`;
  return `${root}/deployments/${deploymentID}${path}?api-version=${apiVersion}`;
}

/** The headers of every request to the provider. Later entries replace earlier ones of the same name. */
export function providerHeaders(
  { providerType, headers = {} }: ProviderSettings & { readonly headers?: Readonly<Record<string, string>> },
  format: Format,
  key: string,
): [string, string][] {
  const keyName = format === 'anthropic' ? 'X-Api-Key' : providerType === 'azure' ? 'Api-Key' : null;
  return Object.entries({
    ...(format === 'anthropic' && { 'Anthropic-Version': '2023-06-01' }),
    ...(key !== '' && (keyName === null ? { Authorization: `Bearer ${key}` } : { [keyName]: key })),
    ...headers,
  });
}

/** Selects the provider in the list of prices. Any server can have the type `openai`, so only its URL shows whose prices apply. */
export function priceListSelector(spec: ProviderSettings): { providerId: string } | { providerApiUrl: string } | null {
  const { providerType: type, service } = spec;
  if (service !== undefined || type === 'ollama') return null;
  if (type !== 'openai') return { providerId: type === 'bedrock' ? 'aws' : type === 'gemini' ? 'google' : type };
  const { protocol, href } = baseUrlOf(spec);
  return protocol === 'https:' ? { providerApiUrl: href } : null;
}
