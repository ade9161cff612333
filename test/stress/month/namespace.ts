// Writes the objects of one namespace. It uses POST and merge patches, because server-side apply costs the API server more CPU.

import type { ApiClient, ApiRequest } from '#operator/kubernetes/client/client.ts';
import { collectionPath } from '#operator/kubernetes/client/collection.ts';
import { kinds } from '#operator/startup/extensions.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';

export class Namespace {
  readonly name: string;
  private readonly api: ApiClient;

  constructor(api: ApiClient, name: string) {
    this.api = api;
    this.name = name;
  }

  /** Creates the namespace, and then the objects in their order. */
  async install(objects: readonly Mapping[]): Promise<void> {
    await this.api.request({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: this.name } } });
    for (const body of objects) await this.create(body);
  }

  create(body: Mapping): Promise<unknown> {
    return this.api.request({ method: 'POST', path: this.collectionOf(body), body });
  }

  delete(object: Mapping): Promise<unknown> {
    return this.send(object, { method: 'DELETE' });
  }

  /** `body` needs its kind and name, besides the fields that change. */
  patch(body: Mapping): Promise<unknown> {
    return this.send(body, { method: 'PATCH', contentType: 'application/merge-patch+json', body });
  }

  /** Deletes the objects in reverse order, and then the namespace, as Helm and the namespace controller would. */
  async uninstall(objects: readonly Mapping[]): Promise<void> {
    for (const object of objects.toReversed()) await this.delete(object);
    const path = `/api/v1/namespaces/${this.name}`;
    const ending = (await this.api.request({ method: 'DELETE', path })) as Mapping;
    await this.api.request({ method: 'PUT', path: `${path}/finalize`, body: { ...ending, spec: { finalizers: [] } } });
  }

  private send(object: Mapping, request: Omit<ApiRequest, 'path'>): Promise<unknown> {
    const { name } = object['metadata'] as { name: string };
    return this.api.request({ ...request, path: `${this.collectionOf(object)}/${name}` });
  }

  private collectionOf(object: Mapping): string {
    const kind = kinds.get(String(object['kind']));
    if (kind === undefined) throw new Error(`the operator does not know the kind ${String(object['kind'])}`);
    return collectionPath(kind, kind.scope === 'Cluster' ? '' : this.name);
  }
}
