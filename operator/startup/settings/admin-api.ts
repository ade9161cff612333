import { isLoopback } from '#operator/admin/console/access/local-guard.ts';
import type { FlagFault } from '#operator/extension.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { optionalAddress } from '#proxy/common/process/optional-address.ts';
import { inGroup } from '#proxy/common/process/flags.ts';

export const adminApiFields = inGroup('admin', {
  apiAddr: optionalAddress(2381, 'localhost:2381')
    .refine(
      (address) => address === null || isLoopback(address.host),
      'a loopback address such as localhost:2381, because the API has no login',
    )
    .describe(
      "loopback address of Easegress's admin API, which edits the manifests; without a value, port 2381; default: off",
    ),
});

export function adminApiFault(settings: {
  readonly kubernetes: boolean;
  readonly apiAddr: Address | null;
}): FlagFault | null {
  if (!settings.kubernetes || settings.apiAddr === null) return null;
  return { path: ['apiAddr'], message: 'together with --files only; in a cluster, use kubectl' };
}
