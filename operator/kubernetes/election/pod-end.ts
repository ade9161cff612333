// Checks whether a Pod, identified by name and uid, has terminated permanently.

import { ApiError, type ApiClient } from '../client/client.ts';
import { readApiObject } from '../watch/watch-lines.ts';

export interface PodPlace {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

/** Also returns false if this cannot be determined. */
export async function podHasEnded(
  client: Pick<ApiClient, 'request'>,
  { namespace, name, uid }: PodPlace,
  signal: AbortSignal,
): Promise<boolean> {
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}`;
  try {
    const { metadata, status } = readApiObject(await client.request({ path, signal }));
    const { phase } = (status ?? {}) as Readonly<Record<string, unknown>>;
    return metadata['uid'] !== uid || phase === 'Succeeded' || phase === 'Failed';
  } catch (error) {
    return error instanceof ApiError && error.status === 404;
  }
}
