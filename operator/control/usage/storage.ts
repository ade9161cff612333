// Where the leader keeps a page of totals: a ConfigMap in its namespace, a file in the state folder, or nowhere.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { backupLabels, withBackupLabel } from '#operator/kubernetes/backup-label.ts';
import {
  type ApiClient,
  ApiError,
  type ApiRequest,
  isNotFound,
  metadataType,
} from '#operator/kubernetes/client/client.ts';
import { readApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { type Mapping, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { replaceFile } from '#proxy/common/process/atomic-file.ts';

export interface Storage {
  readonly name: string;
  /** `` if nothing is stored. */
  read(): Promise<string>;
  /** False if someone else has written since our last read or write. */
  write(text: string): Promise<boolean>;
  isMissing(): Promise<boolean>;
}

export interface StoragePlace {
  readonly cluster: { readonly client: ApiClient } | null;
  readonly settings: Readonly<Record<'podNamespace' | 'release' | 'stateDir', string>>;
}

export function storageOf(
  { cluster, settings: { podNamespace, release, stateDir } }: StoragePlace,
  name: string,
): Storage {
  const fileName = `${name}.json`;
  if (cluster !== null && podNamespace !== '')
    return configMap(cluster.client, podNamespace, `${release}-${name}`, fileName);
  return stateDir === '' ? memory : stateFile(join(stateDir, fileName));
}

const memory: Storage = {
  name: 'memory',
  read: () => Promise.resolve(''),
  write: () => Promise.resolve(true),
  isMissing: () => Promise.resolve(false),
};

function stateFile(file: string): Storage {
  return {
    name: file,
    read: () =>
      readFile(file).then(
        (bytes) => fileText(bytes, file),
        (error: Error) => (codeOf(error) === 'ENOENT' ? '' : Promise.reject(error)),
      ),
    async write(text) {
      await replaceFile(file, text);
      return true;
    },
    isMissing: () => Promise.resolve(!existsSync(file)),
  };
}

/** The ConfigMap is not watched, because a write must conflict if it has changed since the totals were loaded. */
function configMap(client: ApiClient, namespace: string, name: string, fileName: string): Storage {
  const all = `/api/v1/namespaces/${encodeURIComponent(namespace)}/configmaps`;
  const own = { path: `${all}/${encodeURIComponent(name)}`, silenceMs: 5000 };
  const fresh = {
    metadata: { name, labels: { 'app.kubernetes.io/managed-by': 'easegress-operator', ...backupLabels } },
  };
  let stored: Mapping = fresh;
  const send = async (request: Partial<ApiRequest>): Promise<number> => {
    try {
      stored = mappingOf(await client.request({ ...own, ...request }));
      return 200;
    } catch (error) {
      if (!(error instanceof ApiError) || ![404, 409].includes(error.status)) throw error;
      stored = fresh;
      return error.status;
    }
  };
  return {
    name: `ConfigMap ${namespace}/${name}`,
    async read() {
      const body = (await send({})) === 200 ? withBackupLabel(readApiObject(stored)) : null;
      if (body !== null && (await send({ method: 'PUT', body })) !== 200) await send({});
      return textOf(memberOf(stored['data'], fileName));
    },
    async write(text) {
      const data = { [fileName]: text };
      if (stored !== fresh && (await send({ method: 'PUT', body: { ...stored, data } })) === 200) return true;
      // Create the ConfigMap if it is new or was deleted. This fails if it exists.
      return (await send({ method: 'POST', path: all, body: { ...fresh, data } })) === 200;
    },
    // Any other error is left to the next write, which reports it.
    isMissing: () => client.request({ ...own, accept: metadataType }).then(() => false, isNotFound),
  };
}
