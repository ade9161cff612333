import { isLoopback } from '#operator/admin/console/access/local-guard.ts';
import type { FlagFault } from '#operator/extension.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { optionalAddress } from '#proxy/common/process/optional-address.ts';
import { inGroup } from '#proxy/common/process/flags.ts';

export const consoleFields = inGroup('admin', {
  console: optionalAddress(0, '127.0.0.1:9092').describe(
    'port or address of the web console; without a value, a free port on loopback; default: off',
  ),
});

/** Without a cluster, there is no way to authenticate a user on another machine. */
export function consoleFault(settings: {
  readonly kubernetes?: boolean;
  readonly console: Address | null;
}): FlagFault | null {
  if (settings.kubernetes === true || settings.console === null || isLoopback(settings.console.host)) return null;
  return { path: ['console'], message: 'a loopback address such as 127.0.0.1:9092; others need --kubernetes' };
}
