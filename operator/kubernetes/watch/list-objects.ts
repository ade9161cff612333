// Lists all objects of a kind once, page by page, for commands that do not watch.

import type { ResourceKind } from '#operator/resources/kind.ts';
import { addAll } from '#proxy/common/primitives/collections.ts';
import type { ApiClient } from '../client/client.ts';
import { collectionPath, otherCollectionPaths } from '../client/collection.ts';
import { firstServed } from './first-served.ts';
import { isExpired } from './trouble.ts';
import { readApiObject, readPage, type ApiObject } from './watch-lines.ts';

const pageSize = 500;

/** An empty `namespace` means all namespaces. */
export function listObjects(client: ApiClient, kind: ResourceKind, namespace: string): Promise<ApiObject[]> {
  const selector = kind.label === undefined ? {} : { labelSelector: kind.label };
  return firstServed(collectionPath(kind, namespace), otherCollectionPaths(kind, namespace), (path) =>
    list(client, path, selector),
  );
}

async function list(client: ApiClient, path: string, selector: Readonly<Record<string, string>>): Promise<ApiObject[]> {
  const objects: ApiObject[] = [];
  let next = '';
  do {
    const query = { ...selector, limit: String(pageSize), ...(next === '' ? {} : { continue: next }) };
    try {
      const page = readPage(await client.request({ path, query }));
      addAll(objects, page.items.map(readApiObject));
      ({ next } = page);
    } catch (error) {
      if (!isExpired(error) || next === '') throw error;
      // The version of the pages has expired. An unpaginated list cannot expire.
      return readPage(await client.request({ path, query: selector })).items.map(readApiObject);
    }
  } while (next !== '');
  return objects;
}
