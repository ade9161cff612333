// Revisions and status of inline functions from a folder, through the real compiler and status table. The test
// simulates one proxy and one runner, and controls when they acknowledge.

import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { soleLeadership } from '#operator/kubernetes/election/leadership.ts';
import type { SessionAcks } from '#operator/fleet/publish/acks.ts';
import { printChanges } from '#operator/control/status/print.ts';
import { createStore } from '#operator/control/store.ts';
import { createCompiler, createStatusTable, optionsOf } from '#test/support/extensions.ts';
import { folderBackend } from './folder.ts';
import { Functions } from './functions.ts';
import { openRevisionFile } from './revision-file.ts';

const hello = { kind: 'FunctionSpec', namespace: 'default', name: 'hello' };
const code = (text: string): string => `export default () => new Response('${text}');`;

function folder() {
  const [store, compiler] = [createStore(), createCompiler()];
  const functions = new Functions({
    compiling: optionsOf(),
    gateway: { host: '', http: 8080, https: 8443, publicHttps: 8443, private: null },
    cronKey: { value: '' },
    backend: (deps) => folderBackend(store, deps),
    objectOf: (key) => store.get(key),
    refresh: (stale) => void statuses.update({ stale }),
    workers: () => null,
    published: () => [],
    stored: () => undefined,
    leadership: soleLeadership,
    clock: systemClock,
    wallClock: () => Date.now(),
    log: logTo(() => undefined),
  });
  const statuses = createStatusTable(() => 0, undefined, functions);
  store.onChange(() => {
    const objects = store.takeChanges();
    statuses.update({ objects, delta: compiler.update(objects) });
  });
  const applied = { proxy: new Map<string, string>(), runner: new Map<string, string>() };
  const rejected = new Map<string, readonly Diagnostic[]>();
  const isFor = (who: string, unit: string): boolean => unit.startsWith('function/') === (who === 'runner');
  const isRouted = (): boolean => [...compiler.units().keys()].some((unit) => unit.startsWith('rule/'));
  const sessions = (['proxy', 'runner'] as const).map((id): SessionAcks => ({
    id,
    proxy: id,
    quarantined: false,
    holds: (unit) => compiler.units().has(unit) && isFor(id, unit) && (id === 'runner' || isRouted()),
    applied: (unit) => applied[id].get(unit),
    rejected: id === 'runner' ? rejected : new Map(),
  }));
  let generation = 0;
  const put = async (key: typeof hello, spec: Record<string, unknown>): Promise<void> => {
    const plain = {
      createdAt: '',
      generation: ++generation,
      labels: {},
      annotations: {},
      location: '',
      imported: false,
    };
    store.apply([{ type: 'upsert', object: { ...key, ...plain, spec } }]);
    await turn();
  };
  const ack = async (...who: readonly ('proxy' | 'runner')[]): Promise<void> => {
    for (const id of who) {
      for (const [unit, { inputs }] of compiler.units()) if (!rejected.has(unit)) applied[id].set(unit, inputs);
      statuses.update({ acks: { sessions }, acked: 'all' });
      await turn();
    }
  };
  return {
    store,
    functions,
    rejected,
    put,
    ack,
    edit: (text: string, more: object = {}) =>
      put(hello, { runtime: 'inline', source: { inline: code(text) }, ...more }),
    line: () =>
      printChanges(statuses.all, undefined, statuses.summaryOf).join('').replace('FunctionSpec default/hello: ', ''),
    revisions: () => store.list('ControllerRevision').map(({ name }) => Number(name.slice(-5))),
  };
}

const live = (revision: number): string =>
  `live at http://localhost:8080/fn/default/hello, revision hello-0000${revision}`;

describe('a function from a folder', () => {
  it('is only ready when the runner has loaded it and the proxies have switched', async () => {
    const { edit, ack, line } = folder();
    for (const revision of [1, 2]) {
      await edit(`version ${revision}`);
      await ack('proxy');
      expect(line()).toContain(`deploying, hello-0000${revision}: The runner is loading the code.`);
      await ack('runner');
      expect(line()).toContain('deploying, Not all proxies have the current route yet.');
      await ack('proxy');
      expect(line()).toBe(live(revision));
    }
  });

  it('keeps its ready revision after an update that fails to load, and recovers with the next one', async () => {
    const { edit, ack, line, rejected } = folder();
    await edit('one');
    await ack('runner', 'proxy');
    rejected.set('function/default/hello-00002', [diagnostic('BuildFailed', hello, '', 'line 1: no such name')]);
    await edit('two');
    await ack('runner', 'proxy');
    expect(line()).toBe('not ready (BuildFailed), hello-00002: line 1: no such name; last ready revision: hello-00001');
    await edit('three');
    await ack('runner', 'proxy');
    expect(line()).toBe(live(3));
  });

  it('gets a new revision when its ConfigMap changes, but not for a syntax error or a change of scale', async () => {
    const { edit, put, revisions } = folder();
    await edit('one');
    await edit('one', { scale: { max: 3 } });
    await edit("'(");
    expect(revisions()).toEqual([1]);
    await put(hello, { runtime: 'inline', source: { configMapRef: { name: 'hello', key: 'code' } } });
    for (const text of ['two', 'three']) await put({ ...hello, kind: 'ConfigMap' }, { data: { code: code(text) } });
    expect(revisions()).toEqual([1, 2, 3]);
  });

  it.each([
    ['a syntax error', 'BuildFailed'],
    ['a host that it may not use', 'HostNotGranted'],
  ] as const)('lets cron calls reach its earlier version after a refused edit with %s', async (_, refusal) => {
    const { edit, ack, store, functions } = folder();
    const routeFaults = () => Array.from(functions.all, ({ routeFault }) => routeFault);
    await edit('one');
    expect(routeFaults()).toEqual(['No proxy is connected.']);
    await ack('runner', 'proxy');
    const refusedEdit = [diagnostic(refusal, hello, '', 'why'), diagnostic('EarlierVersionServed', hello, '', 'kept')];
    store.apply(store.list(hello.kind).map((object) => ({ type: 'upsert', object: { ...object, refusedEdit } })));
    await ack('runner', 'proxy');
    expect([...functions.all][0]?.conditions).toContainEqual(
      expect.objectContaining({ type: 'Routed', status: 'False' }),
    );
    expect(routeFaults()).toEqual([null]);
  });

  it('keeps the revisions in use and the history limit, and none once it is deleted', async () => {
    const { edit, ack, revisions, store } = folder();
    const traffic = [{ revision: 'hello-00001', percent: 100 }];
    for (let version = 1; version <= 6; version++) {
      await edit(String(version), { revisionHistoryLimit: 1, ...(version > 1 && { traffic }) });
      await ack('runner', 'proxy');
    }
    expect(revisions()).toEqual([1, 4, 5, 6]);
    store.apply([{ type: 'delete', key: hello }]);
    await turn();
    expect(revisions()).toEqual([]);
  });

  it('does not give the name of a lost revision to other code', async () => {
    const { edit, ack, revisions, line } = folder();
    await edit('withdrawn', { traffic: [{ revision: 'hello-00001', percent: 100 }] });
    await ack('runner', 'proxy');
    expect(revisions()).toEqual([2]);
    expect(line()).toContain('there is no revision hello-00001');
  });

  it('keeps its revisions in the state folder', async () => {
    await using dir = await mkdtempDisposable(join(tmpdir(), 'revisions-'));
    const { edit, store } = folder();
    const [restarted, log] = [createStore(), logTo(() => undefined)];
    for (const text of ['one', 'two']) await edit(text);
    for (const each of [store, restarted]) {
      await using run = new AsyncDisposableStack();
      (await openRevisionFile(dir.path, { store: each, log, run }))();
    }
    expect(restarted.list('ControllerRevision')).toEqual(store.list('ControllerRevision'));
  });

  it('is ready without a route before any pipeline calls it', async () => {
    const { edit, ack, line } = folder();
    await edit('one', { route: { visibility: 'none' } });
    await ack('runner', 'proxy');
    expect(line()).toBe('live, revision hello-00001');
  });
});
