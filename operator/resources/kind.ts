// Descriptor of an object kind: names, schema and columns. index.ts lists all kinds.

import type { z } from 'zod';

export interface ResourceKind {
  readonly kind: string;
  /** The kind as objects state it, if another group has a kind of that name too. `kind` is then our name for it. */
  readonly apiKind?: string;
  /** `` for the core group. */
  readonly group: string;
  readonly version: string;
  /** Versions with the same fields. Files may use them, and they are read from a cluster that lacks `version`. */
  readonly otherVersions?: readonly string[];
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  /** Set for cluster-scoped kinds. Their objects have namespace ``. */
  readonly scope?: 'Cluster';
  /** Whether RawObject.spec holds the fields below `spec`, or the whole object without metadata. */
  readonly body: 'spec' | 'whole';
  /** Set if the operator also works without the kind or the permission to read it. Describes what does not work then. */
  readonly optional?: string;
  /** Only watch metadata. With `referenced`, objects that others refer to are fetched completely. */
  readonly fetch?: 'referenced' | 'metadata';
  /** Only objects that have this label are read. */
  readonly label?: string;
  /** Removes unused fields from objects of a cluster, to save memory. */
  readonly trim?: (body: Readonly<Record<string, unknown>>) => Readonly<Record<string, unknown>>;
  /** Annotations are ignored. */
  readonly annotations?: 'unused';
  /** Changes only affect live units, so they are applied without waiting for others. */
  readonly live?: true;
  /**
   * What the operator writes to the status: conditions, conditions per class, the addresses of an Ingress, or what
   * Knative or the Gateway API expects. Absent if it does not write the status.
   */
  readonly status?: 'conditions' | 'classes' | 'addresses' | 'knative' | 'gateway';
  /** Fields of the status besides `conditions`. Such a kind lists all of its `columns` itself. */
  readonly statusSchema?: z.ZodObject;
  /** The CRD does not list the fields of filters, as that of Filter does. Compile and the webhook still check them. */
  readonly filterFields?: 'open';
  /** In a cluster, only read if this feature is enabled. `functions`: only in the namespaces that run functions. */
  readonly feature?: 'mesh' | 'mqtt' | 'registries' | 'configMaps' | 'functions' | 'knative' | 'gatewayAPI';
  readonly description: string;
  readonly schema: z.ZodObject;
  /** Translates the fields that have another type in Easegress's own form. */
  readonly fromEasegress?: (fields: Readonly<Record<string, unknown>>) => Readonly<Record<string, unknown>>;
  readonly columns: readonly {
    readonly name: string;
    readonly type: 'string' | 'integer' | 'date';
    readonly jsonPath: string;
  }[];
}
