// A provider of language models whose answers a test scripts.

import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { serveLocally } from './spans.ts';

export type Script = (response: ServerResponse) => unknown;

export const usage = { prompt_tokens: 37, completion_tokens: 5, prompt_tokens_details: { cached_tokens: 36 } };

export const completion = (message: object = { content: 'Hello' }, used: object = usage) => ({
  id: 'c1',
  model: 'real',
  choices: [{ index: 0, message: { role: 'assistant', ...message }, finish_reason: 'stop' }],
  usage: used,
});

export const event = (data: object): string =>
  `${'type' in data ? `event: ${String(data.type)}\n` : ''}data: ${JSON.stringify(data)}\n\n`;

export const chunk = (delta: object, finish: string | null = null): string =>
  event({ id: 'c1', model: 'real', choices: [{ index: 0, delta, finish_reason: finish }], usage: null });

export const chatEnd = `${chunk({}, 'stop')}${event({ choices: [], usage })}data: [DONE]\n\n`;

export const json =
  (body: object, status = 200, headers = {}): Script =>
  (response) =>
    response.writeHead(status, { 'Content-Type': 'application/json', ...headers }).end(JSON.stringify(body));

/** Writes each text, and waits for each promise or script. */
export const events =
  (...parts: (string | Promise<unknown> | Script)[]): Script =>
  async (response) => {
    response.writeHead(200, { 'Content-Type': 'text/event-stream' });
    for (const part of parts) {
      if (typeof part === 'string') await new Promise((done) => response.write(part, done));
      else await (typeof part === 'function' ? part(response) : part);
    }
    response.end();
  };

/** Requests take `scripts` in order. Without one, they get a completion. */
export async function startModelProvider() {
  const scripts: Script[] = [];
  const requests: { url: string; headers: IncomingHttpHeaders; body: string }[] = [];
  const server = await serveLocally((request, response) => {
    void text(request).then(
      (body) => {
        requests.push({ url: request.url ?? '', headers: request.headers, body });
        return (scripts.shift() ?? json(completion()))(response);
      },
      () => response.destroy(),
    );
  });
  return { ...server, url: `http://127.0.0.1:${server.port}`, scripts, requests };
}
