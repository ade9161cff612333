// An API server's address and our credentials for it. Created by kubeconfig.ts or in-cluster.ts.

import type { Agent, AgentOptions } from 'node:https';

/** The cluster configuration is unusable. The message is for the user. */
export class ClusterError extends Error {}

/** Values are PEM or plain text; `` if absent. */
export interface Access {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
  readonly token: string;
}

export interface Cluster {
  /** Without a trailing slash. */
  readonly server: string;
  /** The name that the server's certificate must have; `` = the host of `server`. */
  readonly serverName: string;
  /** Skips verification of the server's certificate. Only a kubeconfig can enable it. */
  readonly insecure: boolean;
  /** Headers for every request, such as those for impersonation. */
  readonly headers?: Readonly<Record<string, string | string[]>>;
  /** URL of the proxy for the server; `` = none. */
  readonly proxy?: string;
  /** Replaces Node's agent, for a proxy that it does not support. */
  readonly openAgent?: (options: AgentOptions) => Promise<Agent>;
  /** The namespace of the context or the Pod; `default` if neither has one. */
  readonly namespace: string;
  /** The current credentials. Files and plugins may return different ones later. */
  access(): Promise<Access>;
  /** Discards cached credentials after a 401. */
  forget(): void;
}
