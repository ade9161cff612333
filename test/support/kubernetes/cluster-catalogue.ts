// Finds the API path of any kind through the discovery API.

import type { ApiClient } from '#operator/kubernetes/client/client.ts';

interface Entry {
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

interface Named {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
}

export class ClusterCatalogue {
  private readonly client: ApiClient;
  private readonly entries = new Map<string, Promise<readonly Entry[]>>();

  constructor(client: ApiClient) {
    this.client = client;
  }

  async pathOf({ apiVersion, kind, metadata }: Named): Promise<string> {
    const root = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
    const entry = (await this.entriesOf(root)).find((each) => each.kind === kind && !each.name.includes('/'));
    if (entry === undefined) throw new Error(`the API server knows no ${kind} of ${apiVersion}`);
    const namespace = entry.namespaced ? `/namespaces/${metadata.namespace ?? 'default'}` : '';
    return `${root}${namespace}/${entry.name}/${encodeURIComponent(metadata.name)}`;
  }

  /** Server-side apply as `kubectl apply --server-side --validate=strict` does it; with `dryRun` nothing is stored. */
  async apply(object: Named, { dryRun = false } = {}): Promise<unknown> {
    return this.client.request({
      method: 'PATCH',
      path: await this.pathOf(object),
      query: { fieldManager: 'test', force: 'true', fieldValidation: 'Strict', ...(dryRun ? { dryRun: 'All' } : {}) },
      contentType: 'application/apply-patch+yaml',
      body: object,
    });
  }

  private entriesOf(root: string): Promise<readonly Entry[]> {
    const known = this.entries.get(root);
    if (known !== undefined) return known;
    const asked = this.client.request({ path: root }).then((list) => (list as { resources: Entry[] }).resources);
    this.entries.set(root, asked);
    return asked;
  }
}
