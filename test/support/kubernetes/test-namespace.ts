// A namespace on the shared API server for one test, with helpers. It is not deleted afterwards: that takes seconds,
// and the server is discarded after the run.

import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inject } from 'vitest';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { collectionPath } from '#operator/kubernetes/client/collection.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { clientFor, kubeconfigText } from './api-server.ts';

/** An object as it is sent to the API server and returned by it. */
export interface ClusterObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly resourceVersion?: string;
    readonly [field: string]: unknown;
  };
  readonly [field: string]: unknown;
}

/** Kinds that tests write and the operator does not know. */
const others: Readonly<Record<string, string>> = {
  CustomResourceDefinition: '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
  ConfigMap: '/api/v1/configmaps',
  Secret: '/api/v1/secrets',
  Role: '/apis/rbac.authorization.k8s.io/v1/roles',
  RoleBinding: '/apis/rbac.authorization.k8s.io/v1/rolebindings',
  ClusterRole: '/apis/rbac.authorization.k8s.io/v1/clusterroles',
  ClusterRoleBinding: '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings',
};

export class TestNamespace implements Disposable {
  readonly name: string;
  readonly client: ApiClient;

  private constructor(name: string, client: ApiClient) {
    this.name = name;
    this.client = client;
  }

  /** Uses the ring's API server, unless `kubeconfig` names another. */
  static async create(kubeconfig: string = inject('apiServer').kubeconfig): Promise<TestNamespace> {
    const client = await clientFor(kubeconfig);
    const name = `t-${randomBytes(5).toString('hex')}`;
    const body = { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
    await client.request({ method: 'POST', path: '/api/v1/namespaces', body });
    return new TestNamespace(name, client);
  }

  /** Creates or updates the object. */
  async apply(object: ClusterObject): Promise<ClusterObject> {
    const answer = await this.client.request({
      method: 'PATCH',
      path: this.path(object.kind, object.metadata.name),
      query: { fieldManager: 'test', force: 'true' },
      contentType: 'application/apply-patch+yaml',
      body: isOfCluster(object.kind) ? object : { ...object, metadata: { ...object.metadata, namespace: this.name } },
    });
    return answer as ClusterObject;
  }

  /** Applies one of our custom resources. */
  put(kind: string, name: string, spec: Readonly<Record<string, unknown>>): Promise<ClusterObject> {
    return this.apply({ apiVersion: `${ownGroup}/v1alpha1`, kind, metadata: { name }, spec });
  }

  async remove(kind: string, name: string): Promise<void> {
    await this.client.request({ method: 'DELETE', path: this.path(kind, name) });
  }

  async get(kind: string, name: string): Promise<ClusterObject> {
    return (await this.client.request({ path: this.path(kind, name) })) as ClusterObject;
  }

  /** A kubeconfig for the ServiceAccount `limited`, which only has the permissions that it is granted. */
  async limitedKubeconfig(dir: string, ofAdmin: string = inject('apiServer').kubeconfig): Promise<string> {
    const accounts = `/api/v1/namespaces/${this.name}/serviceaccounts`;
    await this.client.request({ method: 'POST', path: accounts, body: { metadata: { name: 'limited' } } });
    const answer = await this.client.request({
      method: 'POST',
      path: `${accounts}/limited/token`,
      body: { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} },
    });
    const { token } = (answer as { status: { token: string } }).status;
    const admin = await clusterFromKubeconfig(ofAdmin, Date.now);
    const file = join(dir, 'limited.kubeconfig');
    await writeFile(file, kubeconfigText(admin.server, (await admin.access()).ca, token), { mode: 0o600 });
    return file;
  }

  /** Grants `limited` exactly these permissions in this namespace. */
  async grant(rules: readonly Readonly<Record<string, unknown>>[]): Promise<void> {
    const apiVersion = 'rbac.authorization.k8s.io/v1';
    await this.apply({ apiVersion, kind: 'Role', metadata: { name: 'limited' }, rules });
    await this.apply({
      apiVersion,
      kind: 'RoleBinding',
      metadata: { name: 'limited' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'limited' },
      subjects: [{ kind: 'ServiceAccount', name: 'limited', namespace: this.name }],
    });
  }

  [Symbol.dispose](): void {
    this.client[Symbol.dispose]();
  }

  /** The API path of an object. */
  path(kind: string, name: string): string {
    const known = kinds.get(kind);
    const collection = known === undefined ? others[kind] : collectionPath(known);
    if (collection === undefined) throw new Error(`tests do not know where ${kind} is`);
    const here = isOfCluster(kind) ? collection : collection.replace(/\/([^/]+)$/, `/namespaces/${this.name}/$1`);
    return `${here}/${name}`;
  }
}

const clusterKinds: ReadonlySet<string> = new Set(['CustomResourceDefinition', 'ClusterRole', 'ClusterRoleBinding']);

function isOfCluster(kind: string): boolean {
  return clusterKinds.has(kind) || kinds.get(kind)?.scope === 'Cluster';
}
