// Opens Easegress's admin API, for the operator and for `easegress run`. Its code is only loaded if it is switched on.

import type { Address } from '#proxy/common/primitives/net/address.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { AdminApiDeps } from '#operator/admin/api/api.ts';
import { RunningExtensions } from './combine.ts';
import type { Control } from '#operator/control/control.ts';

export interface PreparedAdminApi {
  /** Use this as the process log, so that the API can show its lines. */
  readonly log: Log;
  /** Null if the API is off. */
  open(
    deps: AdminApiDeps & { readonly control: Control },
    extended: Pick<RunningExtensions, 'routes'>,
  ): Promise<AsyncDisposable | null>;
}

export async function prepareAdminApi(address: Address | null, processLog: Log): Promise<PreparedAdminApi> {
  if (address === null) return { log: processLog, open: () => Promise.resolve(null) };
  const [{ adminRoutes }, { keepLog }, { startApiServer }] = await Promise.all([
    import('#operator/admin/api/api.ts'),
    import('#operator/admin/api/kept-log.ts'),
    import('#operator/admin/api/server.ts'),
  ]);
  const { log, routes: logRoutes } = keepLog(processLog);
  return {
    log,
    async open(deps, extended) {
      const routes = [...adminRoutes(deps), ...(await extended.routes(deps.control)), ...logRoutes];
      const version = (): number => deps.control.store.sequence;
      const server = await startApiServer({ address, routes, version, log }).catch((error: Error) => {
        throw new Error(`cannot open the admin API (${error.message}); set another address with --api-addr`, {
          cause: error,
        });
      });
      log.info({ host: address.host, port: server.port }, 'the admin API is listening');
      return server;
    },
  };
}
