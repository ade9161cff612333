// Passes the mesh credentials to the data threads and to the main thread's health checks.

import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import { MeshClient } from '#proxy/upstream/connections/mesh-client.ts';

export class MeshHolder {
  /** For the main thread. */
  readonly client = new MeshClient();
  /** Resolves when a unit needs the credentials. */
  readonly needed = Promise.withResolvers<void>();
  toThreads: (credentials: MeshCredentials) => void = () => {};

  take(credentials: MeshCredentials): void {
    this.client.take(credentials);
    this.toThreads(credentials);
  }
}
