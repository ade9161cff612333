// Calls a model with OpenAI's client, and reads what the leader has counted.

import OpenAI, { type APIError } from 'openai';

export const question = { model: 'chat', max_tokens: 9, messages: [{ role: 'user' as const, content: 'Hi' }] };

export const openaiAt = (port: number, apiKey: string, path = '/v1') =>
  new OpenAI({ baseURL: `http://127.0.0.1:${port}${path}`, apiKey, maxRetries: 0 });

/** `ok`, or the status and code of the error. */
export function outcomeOf(client: OpenAI, fields = {}): Promise<string> {
  return client.chat.completions.create({ ...question, ...fields }).then(
    () => 'ok',
    ({ status, code }: APIError) => `${status} ${code}`,
  );
}

export async function monthlyTokens(adminPort: number, consumer: string, what = 'used'): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  return Number(
    new RegExp(`_ai_budget_${what}_tokens.*consumer="${consumer}".*period="month"} (\\d+)`).exec(page)?.[1],
  );
}
