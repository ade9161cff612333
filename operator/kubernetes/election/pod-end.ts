import type { V1Pod } from '@kubernetes/client-node';
import { ApiError, type ApiClient } from '../client/client.ts';
import type { Json } from '../json.ts';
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
    const { metadata, status }: Json<V1Pod> = readApiObject(await client.request({ path, signal }));
    return metadata?.uid !== uid || status?.phase === 'Succeeded' || status?.phase === 'Failed';
  } catch (error) {
    return error instanceof ApiError && error.status === 404;
  }
}
