// Calls the API of the console as its page does.

import type { ConsoleReads, ExplainRequest, ExplainResult } from '#operator/admin/console/api.ts';

export class ConsoleClient {
  readonly origin: string;
  readonly token: string;

  constructor(origin: string, token: string) {
    this.origin = origin;
    this.token = token;
  }

  /** Signs in with a one-time link. */
  static async open(link: string): Promise<ConsoleClient> {
    const { origin, hash } = new URL(link.trim());
    const response = await new ConsoleClient(origin, '').send('/api/session', { code: hash.slice('#code='.length) });
    return new ConsoleClient(origin, (await bodyOf<{ token: string }>(response)).token);
  }

  /** Rejects with the status and the message of a refusal. */
  async get<P extends keyof ConsoleReads>(
    path: P,
    query?: ConsoleReads[P]['query'],
  ): Promise<ConsoleReads[P]['response']> {
    const search = new URLSearchParams(Object.entries(query ?? {}).map(([name, value]) => [name, String(value)]));
    return bodyOf(await this.send(`${path}?${search.toString()}`));
  }

  async explain(request: ExplainRequest): Promise<ExplainResult> {
    return bodyOf(await this.send('/api/explain', request));
  }

  send(target: string, body?: unknown, headers: Readonly<Record<string, string>> = {}): Promise<Response> {
    return fetch(`${this.origin}${target}`, {
      headers: { authorization: `Bearer ${this.token}`, ...headers },
      ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
    });
  }
}

async function bodyOf<T>(response: Response): Promise<T> {
  if (response.ok) return (await response.json()) as T;
  throw new Error(`${response.status} ${await response.text()}`);
}
