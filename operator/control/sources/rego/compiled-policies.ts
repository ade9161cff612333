// Adds compiled Rego policies to the objects of a folder or a command, because compile is pure and cannot run a program. All
// changes are held back until the policies are compiled, so that an edit of a file takes effect as a whole. A cluster's
// source compiles the policies itself (../snapshots/snapshots.ts).

import { systemClock } from '#proxy/common/process/clock.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { fileEvent } from '../named-files.ts';
import { type ObjectEvent, type ObjectSource, subjectOf } from '../object-event.ts';
import { buildRego } from './opa-build.ts';
import { initialWaitMs, PolicyBuilds } from './policy-builds.ts';
import { PolicyIndex } from './policy-index.ts';

export function withCompiledPolicies(inner: ObjectSource): ObjectSource {
  /** The latest event of each object that waits. Other events are their own keys. */
  const held = new Map<string | ObjectEvent, ObjectEvent>();
  let listener: (events: readonly ObjectEvent[]) => void = () => {};
  let onReleased = (): void => {};
  const release = (): void => {
    const events = [...held.values(), ...policies.settle()];
    held.clear();
    listener(events);
    onReleased();
  };
  const take = (events: readonly ObjectEvent[]): void => {
    for (const event of events) {
      const subject = subjectOf(event);
      held.set(subject === null ? event : keyOf(subject), event);
    }
    policies.take(events);
    if (!policies.isBusy) release();
  };
  const policies = new PolicyBuilds({ build: buildRego, clock: systemClock }, (event) => take([event]));
  return {
    async start(emit) {
      listener = emit;
      await inner.start(take);
      if (held.size === 0) return;
      // Proxies keep their version of a pipeline whose policy is not compiled, but would remove one that is absent.
      const timer = setTimeout(release, initialWaitMs);
      await new Promise<void>((resolve) => (onReleased = resolve));
      clearTimeout(timer);
    },
    async [Symbol.asyncDispose]() {
      onReleased();
      await inner[Symbol.asyncDispose]();
      await policies[Symbol.asyncDispose]();
    },
  };
}

/** The one-shot variant, for commands. For a cluster's objects, it is no error if `opa` cannot run here. */
export async function compilePolicies(objects: readonly RawObject[], ofCluster: boolean): Promise<ObjectEvent[]> {
  const index = new PolicyIndex();
  index.apply(objects.map((object) => ({ type: 'upsert', object })));
  const events: ObjectEvent[] = [];
  for (const { key, base64 } of new Map(index.uses().map((use) => [use.key.name, use])).values()) {
    const { result, retry } = await buildRego(Buffer.from(base64, 'base64'));
    if (!retry || !ofCluster) events.push(fileEvent(key, result));
  }
  return events;
}
