import { expect, it } from 'vitest';
import { LiveStates } from '#proxy/runtime/main/fleet/live-states.ts';
import type { ObjectRef } from '../api.ts';
import { listTroubles, readTroubles } from './troubles.ts';
import type { ViewContext } from './view-context.ts';

const unitOf = (name: string) => ({
  name,
  origins: [{ kind: 'Pipeline', namespace: name.split('/')[1], name: 'web' }],
});
const quiet = ['pipeline/blog/quiet', 'pipeline/shop/quiet'];

/** A proxy with 300 states in the namespace `blog`, seen by a viewer of `namespace`. */
async function troublesFor(namespace: string, stateOf: (n: number) => { unit: string; degraded: boolean }) {
  const states = Array.from({ length: 300 }, (_, n) => ({
    kind: 'endpoint',
    subject: `server ${n}`,
    state: 'ejected',
    reason: '',
    ...stateOf(n),
  }));
  const value = await new LiveStates({
    proxy: () => 'edge-1',
    ofThreads: () => Promise.resolve(states),
    unit: () => undefined,
  }).part();
  const context = {
    control: { askFleet: () => Promise.resolve({ answers: [{ value }], missing: [] }) },
    catalogue: { unit: unitOf, all: () => quiet.map(unitOf), withLabels: (_: unknown, text: string) => text },
    rights: { object: (object: ObjectRef) => object.namespace === namespace },
    now: () => 0,
  } as unknown as ViewContext;
  return {
    unknown: (await readTroubles(context)).filter(({ kind }) => kind === 'unreported').map(({ unit }) => unit),
    saysCut: (await listTroubles(context)).rows.some(({ text }) => text.includes('more problems than they can list')),
  };
}

const onePool = () => ({ unit: 'upstream/blog/large/proxy/0', degraded: true });
const manyPipelines = (n: number) => ({ unit: `pipeline/blog/${n}`, degraded: true });

it('calls no pipeline healthy whose state may have been cut from the list', async () => {
  expect(await troublesFor('blog', manyPipelines)).toEqual({ unknown: ['pipeline/blog/quiet'], saysCut: true });
});

it('casts no doubt on pipelines that had their turn', async () => {
  expect(await troublesFor('shop', manyPipelines)).toEqual({ unknown: [], saysCut: true });
  expect(await troublesFor('blog', onePool)).toEqual({ unknown: [], saysCut: true });
});

it('is silent if only harmless states were cut', async () => {
  const harmless = (n: number) => ({ ...manyPipelines(n), degraded: n < 3 });
  expect(await troublesFor('blog', harmless)).toEqual({ unknown: [], saysCut: false });
});
