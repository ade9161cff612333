// LiteLLM's proxy with one worker and one key, without a database. It uses its own tables, and sends no telemetry.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { installed } from './peer.ts';

export const litellmVersion = '1.116.0';

const tables = ['MODEL_COST_MAP', 'ANTHROPIC_BETA_HEADERS', 'AUTOROUTER_PRESETS', 'BLOG_POSTS', 'POLICY_TEMPLATES'];

/** Serves the model `real` at `baseURL` as `chat`. */
export function litellmCommand(
  dir: string,
  port: number,
  { baseURL, key }: Record<'baseURL' | 'key', string>,
): string[] {
  const file = path.join(dir, 'litellm.yaml');
  const settings = {
    model_list: [{ model_name: 'chat', litellm_params: { model: 'openai/real', api_base: baseURL, api_key: key } }],
    litellm_settings: { use_chat_completions_url_for_anthropic_messages: true },
    general_settings: { master_key: key },
  };
  writeFileSync(file, JSON.stringify(settings));
  const variables = [`HOME=${dir}`, ...tables.map((table) => `LITELLM_LOCAL_${table}=True`)];
  const flags = [`--config=${file}`, '--host=127.0.0.1', `--port=${port}`, '--telemetry=False'];
  return ['env', '-i', ...variables, installed(`litellm-${litellmVersion}/bin/litellm`), ...flags];
}
