// Describes why a kind is out of sync with the API server, in terms that a user can act on.

import { ApiError } from '../client/client.ts';
import { MalformedError } from './watch-lines.ts';
import { addRemedy } from '#proxy/common/primitives/net/outbound-errors.ts';

export interface Trouble {
  /** `unreachable`: no response, or one that says the API server is unavailable. */
  readonly kind: 'absent' | 'forbidden' | 'unauthorized' | 'failed' | 'unreachable';
  readonly message: string;
}

export function troubleOf(error: unknown): Trouble {
  if (error instanceof ApiError) {
    if (error.status === 404) return { kind: 'absent', message: 'the API server does not know the kind (404)' };
    if (error.status === 403) return { kind: 'forbidden', message: `not allowed (403): ${error.message}` };
    if (error.status === 401) return { kind: 'unauthorized', message: 'the API server rejects our token (401)' };
    const kind = error.status >= 500 ? 'unreachable' : 'failed';
    return { kind, message: `the API server answers ${error.status}: ${error.message}` };
  }
  if (error instanceof MalformedError) return { kind: 'failed', message: error.message };
  return { kind: 'unreachable', message: error instanceof Error ? reasonOf(error) : String(error) };
}

/** 410, as a status or in a watch: the requested version is older than the API server's history. */
export function isExpired(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 410 || error.reason === 'Expired' || error.reason === 'Gone');
}

function reasonOf(error: Error): string {
  // The kubeconfig or ServiceAccount names the API server's CA, so the remedy must not point to the system's CAs.
  addRemedy(error, '', true);
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  // Messages for refused connections include a port that varies, while the code is stable.
  return code === '' || error.message.includes(code) ? error.message || code : `${error.message} (${code})`;
}
