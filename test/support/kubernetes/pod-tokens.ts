// ServiceAccounts, Pods and their bound tokens from the API server, and the files that a kubelet would mount. No
// kubelet runs, so a Pod is only an object.

import { renameSync, writeFileSync } from 'node:fs';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import type { TestNamespace } from './test-namespace.ts';

export interface TokenOptions {
  readonly account: string;
  readonly pod: string;
  readonly audience: string;
  /** The API server issues no token that lasts less than ten minutes. */
  readonly seconds?: number;
}

export class PodTokens {
  readonly namespace: TestNamespace;

  constructor(namespace: TestNamespace) {
    this.namespace = namespace;
  }

  async account(name: string): Promise<void> {
    await this.post('serviceaccounts', { metadata: { name } });
  }

  /** Returns the Pod's UID. */
  async pod(name: string, serviceAccountName: string): Promise<string> {
    const made = await this.post('pods', {
      metadata: { name },
      spec: {
        serviceAccountName,
        automountServiceAccountToken: false,
        containers: [{ name: 'main', image: 'none.test/none' }],
      },
    });
    return (made as { metadata: { uid: string } }).metadata.uid;
  }

  /** Deletes it immediately, without waiting for a kubelet. */
  async removePod(name: string): Promise<void> {
    const path = `${this.path('pods')}/${name}`;
    await this.namespace.client.request({ method: 'DELETE', path, body: { gracePeriodSeconds: 0 } });
  }

  /** Null when there is no such Pod. */
  async podUid(name: string): Promise<string | null> {
    try {
      const pod = await this.namespace.client.request({ path: `${this.path('pods')}/${name}` });
      return (pod as { metadata: { uid: string } }).metadata.uid;
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    }
  }

  async token({ account, pod, audience, seconds = 3600 }: TokenOptions): Promise<string> {
    const uid = await this.podUid(pod);
    const answer = await this.post(`serviceaccounts/${account}/token`, {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      spec: {
        audiences: [audience],
        expirationSeconds: seconds,
        boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: pod, uid },
      },
    });
    return (answer as { status: { token: string } }).status.token;
  }

  private post(collection: string, body: unknown): Promise<unknown> {
    return this.namespace.client.request({ method: 'POST', path: this.path(collection), body });
  }

  private path(collection: string): string {
    return `/api/v1/namespaces/${this.namespace.name}/${collection}`;
  }
}

/** Keeps a file in sync with a key of a ConfigMap, like a kubelet but faster. */
export function mountKey(namespace: TestNamespace, configMap: string, file: string): AsyncDisposable {
  const ended = new AbortController();
  let written = '';
  const run = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      const object = await namespace.get('ConfigMap', configMap).catch(() => null);
      const text = (object?.['data'] as Record<string, string> | undefined)?.['ca.crt'] ?? '';
      if (text !== '' && text !== written) {
        // Replace the file atomically, as the kubelet does.
        writeFileSync(`${file}.next`, text);
        renameSync(`${file}.next`, file);
        written = text;
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  };
  const running = run();
  return {
    async [Symbol.asyncDispose]() {
      ended.abort();
      await running;
    },
  };
}
