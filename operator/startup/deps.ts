import type { Admin } from '#proxy/common/process/admin.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Metrics } from '#proxy/common/process/metrics/metrics.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import type { KubernetesSource } from '#operator/control/sources/kubernetes.ts';

export interface OperatorDeps {
  /** Null when objects come from files. */
  readonly client: ApiClient | null;
  /** The watches on the API server; null when objects come from files. */
  readonly cluster: KubernetesSource | null;
  readonly leadership: Leadership;
  readonly admin: Admin;
  readonly metrics: Metrics;
  readonly log: Log;
  /** Disposes of the parts in reverse order. */
  readonly run: AsyncDisposableStack;
  /** Aborts a start that is waiting for the API server. */
  readonly signal?: AbortSignal;
}
