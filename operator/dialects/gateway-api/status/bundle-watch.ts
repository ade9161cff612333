// Reads which release of the Gateway API the installed CRDs come from, for the condition SupportedVersion of our classes.
// Only the leader reads, and only their metadata. CRDs of any release are served as far as their fields are known.

import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Fault } from '../compile/facts.ts';
import { gatewayKinds } from '#operator/dialects/gateway-api/kinds.ts';
import { ApiError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { gatewayGroup } from '../resources/shared.ts';

/** `unknown`: the CRDs could not be read, for example without the permission. */
export type BundleVerdict = 'reading' | 'unknown' | { readonly fault: Fault<'UnsupportedVersion'> | undefined };

interface BundleDeps {
  readonly client: Pick<ApiClient, 'request'>;
  readonly clock: Clock;
  readonly changed: () => void;
}

/** Minor versions of release 1. */
const supported = { oldest: 0, newest: 6 };
const intervalMs = 300_000;

export class BundleWatch {
  verdict: BundleVerdict = 'reading';
  private readonly deps: BundleDeps;
  private running: AbortController | null = null;
  private cancelTimer: (() => void) | null = null;

  constructor(deps: BundleDeps) {
    this.deps = deps;
  }

  start(): void {
    if (this.running !== null) return;
    this.running = new AbortController();
    void this.read(this.running.signal);
  }

  stop(): void {
    this.running?.abort();
    this.running = null;
    this.cancelTimer?.();
    this.verdict = 'reading';
  }

  private async read(signal: AbortSignal): Promise<void> {
    const plurals = gatewayKinds.map(({ plural }) => plural);
    const faults = Promise.all(plurals.map((plural) => this.faultOf(`${plural}.${gatewayGroup}`, signal)));
    const verdict = await faults.then(
      (all): BundleVerdict => ({ fault: all.find((fault) => fault !== undefined) }),
      // The condition is optional, so a failed request must not hold back the rest of the status.
      (): BundleVerdict => (this.verdict === 'reading' ? 'unknown' : this.verdict),
    );
    if (signal.aborted) return;
    this.cancelTimer = this.deps.clock.timer(intervalMs, () => void this.read(signal));
    if (sameValue(verdict, this.verdict)) return;
    this.verdict = verdict;
    this.deps.changed();
  }

  private async faultOf(crd: string, signal: AbortSignal): Promise<Fault<'UnsupportedVersion'> | undefined> {
    try {
      const answer = await this.deps.client.request({
        path: `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${crd}`,
        accept: 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1',
        signal,
      });
      const annotations = mappingOf(mappingOf(mappingOf(answer)['metadata'])['annotations']);
      return versionFault(crd, annotations[`${gatewayGroup}/bundle-version`]);
    } catch (error) {
      // Older releases have fewer kinds.
      if (error instanceof ApiError && error.status === 404) return undefined;
      throw error;
    }
  }
}

function versionFault(crd: string, version: unknown): Fault<'UnsupportedVersion'> | undefined {
  const { oldest, newest } = supported;
  const minor = typeof version === 'string' ? Number(/^v1\.(\d+)\./.exec(version)?.[1]) : NaN;
  if (minor >= oldest && minor <= newest) return undefined;
  const found = typeof version === 'string' ? `is of version ${version}` : 'has no bundle-version annotation';
  const message = `The CRD ${crd} ${found}. Versions v1.${oldest} to v1.${newest} are supported; others are served as far as their fields are known.`;
  return { reason: 'UnsupportedVersion', message };
}
