// Watches Consul with blocking queries. Each service has its own query, and so its own connection. An agent accepts
// only 200 connections from one address, so many services share one query for all nodes instead.

import { type Driver, eachService, type Instance, type Watch } from '#operator/registries/driver.ts';
import { RegistryError } from '#operator/registries/registry-error.ts';
import { type Answer, jsonOf, type Link } from '#operator/registries/link.ts';
import { inBatches, unexpected } from '#operator/registries/metadata.ts';
import { poll } from '#operator/registries/poll.ts';
import { announcer } from './announcer.ts';
import { fitsInPath, healthPath, healthyInstances, instancesByService, request } from './api.ts';

/** Leaves room for other replicas and programs behind the same address. */
export const mostQueries = 48;
/** Below the idle timeout of usual load balancers. */
const longestWaitMs = 30_000;
/** The index also moves with unrelated changes, so a query may return at once every time. */
const serviceGapMs = 100;
const nodesGapMs = 400;
/** The only endpoint that has all services together with their health. Consul's own UI uses it. */
const nodesPath = '/v1/internal/ui/nodes';

export const consul: Driver = {
  async watch(link, watch) {
    const needsNodes = (): boolean => watch.services.size > mostQueries || ![...watch.services].every(fitsInPath);
    const each = new AbortController();
    const signal = AbortSignal.any([link.signal, each.signal]);
    const review = (): void => {
      if (needsNodes()) each.abort();
    };
    watch.onServices(review);
    review();
    await eachService({ signal }, watch, (service, own) => followService(link, watch, service, own));
    await followNodes(link, watch);
  },
  read,
  announcer,
};

async function read(link: Link, service: string): Promise<readonly Instance[]> {
  if (fitsInPath(service)) return visibleInstances(link, await request(link, { path: healthPath(service) }));
  const all = instancesByService(link, jsonOf(await request(link, { path: nodesPath })));
  return all.get(service.toLowerCase()) ?? [];
}

async function followService(link: Link, watch: Watch, service: string, signal: AbortSignal): Promise<void> {
  // A query with an index that Consul has not reached blocks for the whole wait, so that is how long a restore may hide.
  const waitMs = Math.min(link.syncIntervalMs, longestWaitMs);
  for await (const answer of changes(link, { path: healthPath(service), waitMs, gapMs: serviceGapMs, signal })) {
    try {
      watch.report(service, visibleInstances(link, answer));
    } catch (error) {
      if (!(error instanceof HiddenError)) throw error;
      watch.fail(service, error);
    }
  }
}

async function followNodes(link: Link, watch: Watch): Promise<void> {
  let changed = new AbortController();
  watch.onServices(() => changed.abort());
  while (!link.signal.aborted) {
    changed = new AbortController();
    const signal = AbortSignal.any([link.signal, changed.signal]);
    for await (const answer of changes(link, { path: nodesPath, waitMs: longestWaitMs, gapMs: nodesGapMs, signal })) {
      // A proxy in front of Consul may offer only the public API.
      if (answer.status === 404) return poll(link, watch, () => readEach(link, watch, watch.services));
      const all = instancesByService(link, jsonOf(answer));
      watch.alive();
      const doubtful: string[] = [];
      for (const service of watch.services) {
        const instances = all.get(service.toLowerCase());
        if (instances === undefined && isFiltered(answer)) doubtful.push(service);
        else watch.report(service, instances ?? []);
      }
      await readEach(link, watch, doubtful);
    }
  }
}

async function readEach(link: Link, watch: Watch, services: Iterable<string>): Promise<void> {
  await inBatches(services, async (service) => {
    try {
      watch.report(service, await read(link, service));
    } catch (error) {
      if (fitsInPath(service) && !(error instanceof HiddenError)) throw error;
      watch.fail(service, error);
    }
  });
}

interface Query {
  readonly path: string;
  readonly waitMs: number;
  /** The least time from one request to the next. */
  readonly gapMs: number;
  readonly signal: AbortSignal;
}

/** Yields the current answer, and then a new one after each change or wait. */
async function* changes(link: Link, { path, waitMs, gapMs, signal }: Query): AsyncGenerator<Answer> {
  let index = 0n;
  while (!signal.aborted) {
    const started = link.clock.now();
    // Consul adds up to a sixteenth to the wait.
    const blocking = { query: { index: String(index), wait: `${waitMs}ms` }, waitMs: (waitMs * 17) / 16 };
    const answer = await request(link, { path, signal, ...(index > 0n && blocking) }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
      return null;
    });
    if (answer === null) return;
    const header = String(answer.headers['x-consul-index']);
    const next = /^\d{1,20}$/.test(header) ? BigInt(header) || 1n : null;
    if (next === null && answer.status === 200) {
      jsonOf(answer);
      throw unexpected('Consul');
    }
    // Consul was restored or has lost its data. A failure makes the watcher doubt what is missing in the next session.
    if (next !== null && next < index) throw new RegistryError('BadResponse', 'the index of Consul went backwards');
    yield answer;
    index = next ?? 0n;
    await link.pause(Math.max(0, started + gapMs - link.clock.now()), signal);
  }
}

class HiddenError extends RegistryError {}

/** A token without permission gets an empty list, which only a header tells from a service without instances. */
function visibleInstances(link: Link, answer: Answer): Instance[] {
  const instances = healthyInstances(link, jsonOf(answer));
  if (instances.length > 0 || !isFiltered(answer)) return instances;
  const remedy = 'give `auth.token` the permissions `service:read` and `node:read`';
  throw new HiddenError('Unauthorized', `the ACLs of Consul hide instances; ${remedy}`);
}

function isFiltered({ headers }: Answer): boolean {
  return headers['x-consul-results-filtered-by-acls'] === 'true';
}
