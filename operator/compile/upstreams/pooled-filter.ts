// A filter that has pools, with everything that is needed to compile the pools to upstream units.

import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import type { ResiliencePolicy } from '#operator/resources/pipeline/resilience.ts';
import type { BackendScope } from '../backend-policies/apply.ts';
import type { Source } from '../engine/emit.ts';
import type { Place } from '../engine/inputs.ts';
import type { FilterValues } from '../pipelines/values.ts';
import type { ServiceReference } from '../tenancy/references.ts';

export interface PooledFilter {
  readonly name: string;
  readonly schema: FilterSchema;
  readonly spec: Readonly<Record<string, unknown>>;
  /** Values from Secrets, ConfigMaps and files. */
  readonly values?: FilterValues | undefined;
  /** Overrides the Service of the pools, so that filters that differ in nothing else can share a spec. */
  readonly service?: ServiceReference | undefined;
  /** Says which BackendPolicies apply. It is only set if a dialect has generated the filter for a backend. */
  readonly scope?: BackendScope | undefined;
  /** `namespace/pipeline`, the prefix of the unit names. */
  readonly pipeline: string;
  /** Replaces `pipeline` in the identities of the pools. */
  readonly pipelineIdentity?: string | undefined;
  readonly policies: readonly ResiliencePolicy[];
  readonly sources: readonly [Source, ...Source[]];
  /** Written in Easegress's own format, which needs `mtls` to verify addresses and servers in the cluster. */
  readonly imported: boolean;
  /**
   * Whether servers with names outside the cluster are verified although their pool verifies no certificates. By default
   * they are, unless the pool has `tlsVerify` or `mtls`.
   */
  readonly verifiesOutsideNames?: boolean | undefined;
  /** Path of the fields of the filter. */
  readonly place: Place;
}
