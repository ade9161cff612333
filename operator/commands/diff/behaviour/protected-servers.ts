// Finds a new unprotected route to a server that could only be reached through protected routes before. Such a route
// takes no protection away from any existing request, so the comparison of requests does not show it.

import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import type { RouteFilter } from './guards.ts';
import type { Port } from './port.ts';
import type { Difference } from './settings.ts';
import type { Treatment } from './treatment.ts';

/** What a request must pass on one route to one server. */
interface Checks {
  /** The route restricts who may call it: by authentication, an address list or a client certificate. */
  readonly identifies: boolean;
  /** The kinds of the filters that can refuse a request. The key is the same for filters that make the same check. */
  readonly guards: ReadonlyMap<string, string>;
}

export class ProtectedServers {
  private readonly ports: readonly Port[];
  /** The checks of each old route, by server. The map is only built if a request reaches another server than before. */
  private routes: Map<string, Checks[]> | null = null;

  /** `ports` are the ports of the old state. */
  constructor(ports: readonly Port[]) {
    this.ports = ports;
  }

  /** Compares the old and the new treatment of the same requests. `before` is null if these requests were refused. */
  differences(before: Treatment | null, after: Treatment): Difference[] {
    const reached = new Set(before?.servers.map(({ name }) => name));
    return after.servers.flatMap(({ name, filters }): Difference[] => {
      const own = reached.has(name) ? null : checksOf(after, filters);
      if (own === null || own.identifies) return [];
      const others = this.routesTo(name);
      const common = [...(others[0]?.guards ?? [])].filter(([job]) => others.every(({ guards }) => guards.has(job)));
      const lacking =
        others.length > 0 && others.every(({ identifies }) => identifies)
          ? 'a login, address list or client certificate'
          : common.filter(([job]) => !own.guards.has(job)).map(([, kind]) => `a ${kind}`)[0];
      if (lacking === undefined) return [];
      return [{ kind: 'less-protected', text: `all other routes to ${name} have ${lacking}, but this one has none` }];
    });
  }

  private routesTo(server: string): readonly Checks[] {
    if (this.routes === null) {
      this.routes = new Map();
      for (const treatment of this.ports.flatMap((port) => port.treatments()))
        for (const { name, filters } of treatment.servers)
          getOrInsert(this.routes, name, () => []).push(checksOf(treatment, filters));
    }
    return this.routes.get(server) ?? [];
  }
}

function checksOf({ checksClients }: Treatment, filters: readonly RouteFilter[]): Checks {
  const coversAllPaths = ({ paths }: RouteFilter): boolean =>
    paths?.some(({ kind, text }) => kind === 'prefix' && text === '/') ?? true;
  const guards = filters.filter((filter) => filter.exposure === 0 && coversAllPaths(filter));
  return {
    identifies: checksClients || guards.some(({ schema }) => schema.identifies === true),
    // A filter without the role `guard` can make many unrelated checks, so each of its parts that refuses gets its own key.
    guards: new Map(
      guards.flatMap(({ schema: { kind, role, refusals }, spec }) =>
        (role === 'guard' ? [null] : (refusals?.(spec) ?? [])).map(
          (part) => [kind + canonicalJson(part), kind] as const,
        ),
      ),
    ),
  };
}
