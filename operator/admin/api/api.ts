// Easegress's admin API, served on top of the control plane for a folder of manifests.

import { z } from 'zod';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { AnswerRow, Sessions } from '#operator/fleet/publish/sessions/sessions.ts';
import type { StatusTable } from '#operator/control/status/status.ts';
import type { Store } from '#operator/control/store.ts';
import { objectStatuses } from '#operator/admin/traffic/easegress-status.ts';
import { dataPage, type DataQuestion } from '#proxy/common/contract/reports/shared-data.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { customDataRoutes } from './custom-data-routes.ts';
import { CustomData } from './custom-data.ts';
import { ManifestFolder } from './folder.ts';
import { infoRoutes } from './info-routes.ts';
import { objectRoutes } from './object-routes.ts';
import { documentIn } from './objects.ts';
import { type Call, type Route, route } from './route.ts';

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

type AskProxies = (question: string, input: unknown, ms: number) => Promise<readonly AnswerRow[]>;

const timeoutMs = 5_000;
const values = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]).transform(String));
const data = '/wasm/data/{pipeline}/{filter}';

/** The routes for WebAssembly filters. Their shared data lives in the proxies, so the operator queries all of them. */
function wasmRoutes(askProxies: AskProxies): Route[] {
  const ask = async ({ params, query }: Call, change: Pick<DataQuestion, 'put' | 'clear'>): Promise<unknown> => {
    const pipeline = `${query['namespace'] || 'default'}/${params['pipeline']}`;
    const rows = await askProxies('data', { pipeline, filter: params['filter'], ...change }, timeoutMs);
    const pages = rows.flatMap(({ value }) => dataPage.safeParse(value).data ?? []);
    const page = pages.find((one) => 'data' in one) ?? pages[0];
    if (page === undefined) {
      throw new Refusal(503, 'no proxy has answered; start one, or use `easegress wasm` for data over 512 KiB');
    }
    if ('error' in page) throw new Refusal(page.isUnknown === true ? 404 : 400, page.error);
    return page.data;
  };
  return [
    route('POST', '/wasm/code', () => ({
      text: 'nothing to reload: a module is replaced as soon as its file changes\n',
    })),
    route('GET', data, async (call) => ({ value: await ask(call, {}) })),
    route('PUT', data, async (call) => {
      const put = values.safeParse(documentIn(call.body).value).data;
      if (put === undefined) throw new Refusal(400, 'the body must have keys and values, such as `counter: 100`');
      await ask(call, { put });
      return null;
    }),
    route('DELETE', data, async (call) => {
      await ask(call, { clear: true });
      return null;
    }),
  ];
}
