// Reads which release of the Gateway API the installed CRDs come from. The release decides the condition
// SupportedVersion, the features that our classes list, and the fields of a Gateway's status. Only the leader reads the
// CRDs, and only their metadata. CRDs of any release are served as far as their fields are known.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Fault } from '../compile/facts.ts';
import { readCrdAnnotations } from '../crd-version.ts';
import { gatewayKinds } from '#operator/dialects/gateway-api/kinds.ts';
import { ApiError, type ApiClient } from '#operator/kubernetes/client/client.ts';
import { gatewayGroup } from '../resources/shared.ts';

/** `unknown`: the CRDs could not be read, for example without the permission. */
export type BundleVerdict = 'reading' | 'unknown' | Bundle;

interface Bundle {
  readonly fault: Fault<'UnsupportedVersion'> | undefined;
  /** The channel of the CRD of Gateway, if that CRD is of version 1.7 or later. */
  readonly channel17?: 'standard' | 'experimental';
}

interface Crd {
  readonly name: string;
  readonly version: unknown;
  /** The minor version, or NaN if the version does not have the form `v1.x.y`. */
  readonly minor: number;
  readonly isExperimental: boolean;
}

interface BundleDeps {
  readonly client: Pick<ApiClient, 'request'>;
  readonly clock: Clock;
  readonly changed: () => void;
}

/** Minor versions of release 1. */
const supported = { oldest: 0, newest: 7 };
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
    const crds = Promise.all(gatewayKinds.map(({ plural }) => this.readCrd(`${plural}.${gatewayGroup}`, signal)));
    const verdict = await crds.then(
      (all) => verdictOn(all.filter((crd) => crd !== null)),
      // The condition is optional, so a failed request must not hold back the rest of the status.
      (): BundleVerdict => (this.verdict === 'reading' ? 'unknown' : this.verdict),
    );
    if (signal.aborted) return;
    this.cancelTimer = this.deps.clock.timer(intervalMs, () => void this.read(signal));
    if (sameValue(verdict, this.verdict)) return;
    this.verdict = verdict;
    this.deps.changed();
  }

  /** Null if the CRD is missing: older releases have fewer kinds. */
  private async readCrd(name: string, signal: AbortSignal): Promise<Crd | null> {
    try {
      const annotations = await readCrdAnnotations(this.deps.client, name, signal);
      const version = annotations[`${gatewayGroup}/bundle-version`];
      const minor = typeof version === 'string' ? Number(/^v1\.(\d+)\./.exec(version)?.[1]) : NaN;
      return { name, version, minor, isExperimental: annotations[`${gatewayGroup}/channel`] === 'experimental' };
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    }
  }
}

function verdictOn(crds: readonly Crd[]): BundleVerdict {
  const { minor = 0, isExperimental = false } = crds.find(({ name }) => name.startsWith('gateways.')) ?? {};
  const fault = crds.map(versionFault).find((each) => each !== undefined);
  return minor >= 7 ? { fault, channel17: isExperimental ? 'experimental' : 'standard' } : { fault };
}

function versionFault({ name, version, minor }: Crd): Fault<'UnsupportedVersion'> | undefined {
  const { oldest, newest } = supported;
  if (minor >= oldest && minor <= newest) return undefined;
  const found = typeof version === 'string' ? `is of version ${version}` : 'has no bundle-version annotation';
  const message = `The CRD ${name} ${found}. Versions v1.${oldest} to v1.${newest} are supported; others are served as far as their fields are known.`;
  return { reason: 'UnsupportedVersion', message };
}
