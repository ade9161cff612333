// The version of the CRDs. The chart compares it with the version of the installed CRDs, and refuses to work with older
// ones. It rises once per release, with the first change of a CRD after the previous release.

import { createHash } from 'node:crypto';
import { load } from 'js-yaml';

export interface CrdBundle {
  readonly version: string;
  /** The digest of the specs of all CRDs at this version. hack/release/version.ts sets it for a release. */
  readonly digest?: string;
}

export const crdBundle: CrdBundle = { version: '0.17.0', digest: '868495146c10a5b9' };

/** Throws if the CRDs, given as YAML, have changed since their version was released. Wording does not count. */
export function checkBundle(crds: readonly string[], bundle: CrdBundle = crdBundle): void {
  if (bundle.digest === undefined || bundle.digest === digestOf(crds)) return;
  throw new Error(
    `the CRDs differ from those of version ${bundle.version}; in hack/generate/crd-bundle.ts, ` +
      'raise the version and remove the digest',
  );
}

export function digestOf(crds: readonly string[]): string {
  // The generator wrote these texts, so each is an object with a spec.
  const specs = crds.map((text) => JSON.stringify((load(text) as { spec: unknown }).spec, withoutWording));
  return createHash('sha256').update(specs.toSorted().join()).digest('hex').slice(0, 16);
}

function withoutWording(key: string, value: unknown): unknown {
  // A field that is named `description` or `message` has a schema here, not a string.
  return typeof value === 'string' && (key === 'description' || key === 'message') ? undefined : value;
}
