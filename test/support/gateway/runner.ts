// A runner in the test's process, with real workers and a real port. The test takes the place of operator and proxy.

import { functionUnitName, revisionHeader, type FunctionContent } from '#proxy/common/contract/units/function-unit.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { watchedLog } from '../logged-errors.ts';
import { startRunner, type Runner } from '#proxy/features/functions/main.ts';
import { readRunnerSettings } from '#proxy/features/functions/settings.ts';
import type { UnitSink } from '#proxy/runtime/sources/source.ts';
import { unitHash } from '../fixtures/units.ts';

export const usualScale: FunctionContent['scale'] = {
  min: 0,
  max: 0,
  metric: 'concurrency',
  target: 35,
  idleTimeout: 60_000,
};

/** The revision has the name of its function. */
export function functionUnit(name: string, code: string, more: Partial<FunctionContent> = {}): Unit<'function'> {
  const content: FunctionContent = {
    namespace: 'shop',
    name,
    revision: name,
    code,
    env: {},
    invoke: 'http',
    triggers: [],
    timeout: 30_000,
    memory: 0,
    concurrency: 0,
    scale: usualScale,
    confined: false,
    ...more,
  };
  const unit = functionUnitName(content.namespace, content.revision);
  const origins = [{ kind: 'FunctionSpec', namespace: content.namespace, name }];
  return { kind: 'function', name: unit, hash: unitHash('function', unit, content, origins), origins, content };
}

export interface TestRunner extends Runner {
  readonly sink: UnitSink;
  /** Fields, with `level` and `message`. */
  readonly logs: Readonly<Record<string, unknown>>[];
  /** Resolves with the message of the unit's rejection, or an empty string. */
  put(name: string, code: string, more?: Partial<FunctionContent>): Promise<string>;
  call(name: string, path?: string, init?: RequestInit): Promise<Response>;
  text(name: string, path?: string, init?: RequestInit): Promise<string>;
  /** The sample of `easegress_runner_<metric>` for the function. */
  metric(metric: string, name: string): Promise<number>;
}

export async function startTestRunner(...flags: string[]): Promise<TestRunner> {
  const logs: Readonly<Record<string, unknown>>[] = [];
  const started = Promise.withResolvers<UnitSink>();
  const settings = readRunnerSettings(['--listen=127.0.0.1:0', '--admin=127.0.0.1:0', ...flags], {});
  const runner = await startRunner(settings, {
    log: watchedLog((level, fields, message) => void logs.push({ level, message, ...fields })),
    source: () => ({ start: async (sink) => started.resolve(sink), [Symbol.asyncDispose]: async () => {} }),
    restart: () => void logs.push({ message: 'restart' }),
  });
  const sink = await started.promise;
  const call: TestRunner['call'] = (name, path = '/', init = {}) => {
    const headers = new Headers(init.headers);
    headers.set(revisionHeader, `shop/${name}`);
    return fetch(`http://127.0.0.1:${runner.port}${path}`, { redirect: 'manual', ...init, headers });
  };
  return {
    ...runner,
    sink,
    logs,
    call,
    text: async (...request) => (await call(...request)).text(),
    async put(name, code, more) {
      const unit = functionUnit(name, code, more);
      const { rejected } = await sink.apply({
        version: unit.hash,
        upserts: [{ ...unit, origins: [...unit.origins] }],
        removes: [],
      });
      return rejected.find((rejection) => rejection.unit === unit.name)?.diagnostics[0]?.message ?? '';
    },
    async metric(metric, name) {
      const page = await (await fetch(`http://127.0.0.1:${runner.adminPort}/metrics`)).text();
      const line = page
        .split('\n')
        .find((text) => text.startsWith(`easegress_runner_${metric}{function="shop/${name}"`));
      return Number(line?.split(' ').at(-1));
    },
  };
}
