// What the real API server cannot be made to do; the rest of this source is tested over it (test/apiserver).

import { describe, expect, it } from 'vitest';
import { httpServerKind } from '#operator/resources/http-server.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { referenceGrantKind } from '#operator/resources/reference-grant.ts';
import { openSourceOf } from '#test/support/cluster-source.ts';
import { ObjectWitness } from '#test/support/object-source-contract.ts';
import { apiObject, listOf, refuses, ScriptedApi, type ScriptStep } from '#test/support/scripted-api.ts';

const listed = listOf('7', [apiObject('a', '1', { spec: {} })]);

/** `answers`: by kind, one list after the other. Watches stay open. */
async function firstSeen(
  ...answers: readonly (readonly [ResourceKind, ...ScriptStep[]])[]
): Promise<readonly string[]> {
  const lists = new Map(answers.map(([{ plural }, ...steps]) => [plural, steps]));
  const step: ScriptStep = (response, request) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://api.test');
    const plural = pathname.slice(pathname.lastIndexOf('/') + 1);
    if (!searchParams.has('watch')) lists.get(plural)?.shift()?.(response, request);
  };
  await using api = await ScriptedApi.start(...Array.from({ length: 20 }, () => step));
  await using opened = await openSourceOf(api.cluster, { namespaces: [], kinds: answers.map(([kind]) => kind) });
  const witness = new ObjectWitness();
  await opened.source.start(witness.listen);
  return witness.names();
}

describe('the first objects that are told', () => {
  it('wait for all kinds while everything is forbidden, as by an API server that just started', async () => {
    const servers = [httpServerKind, refuses(403), refuses(403), listed] as const;
    const grants = [referenceGrantKind, refuses(403), listed] as const;
    expect(await firstSeen(servers, grants)).toEqual(['HTTPServer/a', 'ReferenceGrant/a']);
  });

  it.each([
    ['the cluster lacks in all of its versions', [refuses(404), refuses(404)]],
    ['the operator may not read', [refuses(403), refuses(403)]],
  ])('do not wait for an optional kind that %s', async (_, refusals) => {
    expect(await firstSeen([httpServerKind, listed], [referenceGrantKind, ...refusals])).toEqual(['HTTPServer/a']);
  });
});
