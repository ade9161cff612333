// The routes for WebAssembly filters. Their shared data lives in the proxies, so the operator queries all of them.

import { z } from 'zod';
import type { AnswerRow } from '#operator/fleet/publish/sessions/sessions.ts';
import { dataPage, type DataQuestion } from '#proxy/common/contract/reports/shared-data.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { documentIn } from './objects.ts';
import { route, type Call, type Route } from './route.ts';

export type AskProxies = (question: string, input: unknown, ms: number) => Promise<readonly AnswerRow[]>;

const timeoutMs = 5_000;
const values = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]).transform(String));
const data = '/wasm/data/{pipeline}/{filter}';

export function wasmRoutes(askProxies: AskProxies): Route[] {
  const ask = async ({ params, query }: Call, change: Pick<DataQuestion, 'put' | 'clear'>): Promise<unknown> => {
    const pipeline = `${query['namespace'] || 'default'}/${params['pipeline']}`;
    const rows = await askProxies('data', { pipeline, filter: params['filter'], ...change }, timeoutMs);
    const pages = rows.flatMap(({ value }) => dataPage.safeParse(value).data ?? []);
    const page = pages.find((one) => 'data' in one) ?? pages[0];
    if (page === undefined) {
      throw new Refusal(503, 'no proxy has answered; start one, or use `easegress wasm` for data over 512 KiB');
    }
    if ('error' in page) throw new Refusal(page.error.includes('has no shared data') ? 404 : 400, page.error);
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
