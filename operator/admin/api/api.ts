// Easegress's admin API, served on top of the control plane for a folder of manifests.

import type { CompilerOptions } from '#operator/compile/options.ts';
import type { Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { StatusTable } from '#operator/control/status/status.ts';
import type { Store } from '#operator/control/store.ts';
import { objectStatuses } from '#operator/admin/traffic/easegress-status.ts';
import { customDataRoutes } from './custom-data-routes.ts';
import { CustomData } from './custom-data.ts';
import { ManifestFolder } from './folder.ts';
import { infoRoutes } from './info-routes.ts';
import { objectRoutes } from './object-routes.ts';
import type { Route } from './route.ts';
import { wasmRoutes } from './wasm-routes.ts';

export interface AdminApiDeps {
  readonly control: Parameters<typeof objectStatuses>[0] & {
    readonly store: Store;
    readonly statuses: StatusTable;
    readonly sessions: Sessions;
    readonly loop: { readonly quiet: boolean };
  };
  /** The folder or file with manifests. */
  readonly files: string;
  readonly compiling: CompilerOptions;
  readonly metrics: () => Promise<string>;
}

export function adminRoutes({ control, files, compiling, metrics }: AdminApiDeps): Route[] {
  const { store, statuses, sessions, loop } = control;
  const isServed = (): boolean =>
    loop.quiet && sessions.rows().every(({ quarantined, version, wanted }) => quarantined || version === wanted);
  const objects = { store, compiling, folder: new ManifestFolder({ files, store, isServed, kinds: compiling.kinds }) };
  return [
    ...objectRoutes({ ...objects, statuses, statusOf: (some) => objectStatuses(control, some) }),
    ...infoRoutes({ kinds: compiling.kinds, proxies: () => sessions.rows(), metrics }),
    ...customDataRoutes(new CustomData(objects)),
    ...wasmRoutes((...question) => sessions.askAll(...question)),
  ];
}
