// Relays API calls to a cluster's console, using the kubeconfig's token. The browser never gets that token.

import { z } from 'zod';
import { messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { fetchOnce } from '#proxy/common/process/outbound.ts';
import type { ApiCall } from './server.ts';

const answerMs = 30_000;
const apiError = z.object({ error: z.string() });

interface TokenSource {
  access(): Promise<{ readonly token: string }>;
  /** Called when the console has refused the token. */
  forget(): void;
}

export class Unreachable extends Refusal {
  /** The message without its remedy, which only suits a browser. */
  readonly reason: string;

  constructor(base: URL, cause: Error) {
    const reason = `The console at ${base.host} does not answer (${messageOf(rootCause(cause))}).`;
    super(503, `${reason} Run \`easegress console\` again.`);
    this.reason = reason;
    this.cause = cause;
  }
}

const logInAgain = 'The cluster does not accept the token of your kubeconfig. Log in to the cluster again.';

/** `base` ends with a slash. `badToken` is the message for a token that the console refuses. */
export function relayTo(base: URL, cluster: TokenSource, badToken = logInAgain): (call: ApiCall) => Promise<string> {
  return async ({ method, path, query, body }) => {
    const { token } = await cluster.access().catch((error: Error) => {
      throw new Refusal(503, `The kubeconfig gives no token: ${error.message}`);
    });
    const url = new URL(`.${path}?${query.toString()}`, base);
    const response = await fetchOnce(url, {
      method,
      headers: { authorization: `Bearer ${token}` },
      ...(method === 'POST' ? { body: JSON.stringify(body) } : {}),
      signal: AbortSignal.timeout(answerMs),
    }).catch((error: Error) => {
      throw new Unreachable(base, error);
    });
    if (response.status >= 300 && response.status < 400) throw new Unreachable(base, new Error('unexpected redirect'));
    if (response.ok) return response.text();
    const refusal = apiError.safeParse(await response.json().catch(() => null)).data;
    if (response.status !== 401) {
      throw new Refusal(response.status, refusal?.error ?? `${base.host} answered with status ${response.status}.`);
    }
    // A 401 would make the page discard its own token, which is still valid.
    cluster.forget();
    throw new Refusal(403, badToken);
  };
}
