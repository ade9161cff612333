// Finds a new unprotected route to a server that could only be reached through protected routes before. Such a route
// takes no protection away from any existing request, so the comparison of requests does not show it.
// Neither does it show a new way past filters that only protect a server together, such as a token or a login.

import { isCovered, type PublicPath, publicPathText } from '#proxy/common/contract/logins/public-paths.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import type { RouteFilter } from './guards.ts';
import type { Port } from './port.ts';
import type { Difference } from './settings.ts';
import type { ReachedServer, Treatment } from './treatment.ts';

/** What a request must pass on one route to one server. */
interface Checks {
  /** The route restricts who may call it: by authentication, an address list or a client certificate. */
  readonly identifies: boolean;
  /** The paths that the route's logins pass without a check. */
  readonly publicPaths: readonly PublicPath[];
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
    const reached = Map.groupBy(before?.servers ?? [], ({ name }) => name);
    return after.servers.flatMap((server): Difference[] => {
      const { name } = server;
      const former = reached.get(name);
      if (former !== undefined) {
        if (server.needsIdentity || !former.every(isOnlyJointlyProtected)) return [];
        return [{ kind: 'less-protected', text: `requests can reach ${name} without any authentication` }];
      }
      const own = checksOf(after, server);
      if (own.identifies) return this.openedPaths(name, own.publicPaths);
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

  /** A public path for a new host changes no existing request either. */
  private openedPaths(server: string, paths: readonly PublicPath[]): Difference[] {
    return paths.flatMap((path): Difference[] => {
      const others = this.routesTo(server);
      if (others.length === 0 || others.some((one) => !one.identifies || isCovered(path, one.publicPaths))) return [];
      const text = `all other routes to ${server} protect ${publicPathText(path)}, but this one makes it public`;
      return [{ kind: 'less-protected', text }];
    });
  }

  private routesTo(server: string): readonly Checks[] {
    if (this.routes === null) {
      this.routes = new Map();
      for (const treatment of this.ports.flatMap((port) => port.treatments()))
        for (const one of treatment.servers)
          this.routes.getOrInsertComputed(one.name, () => []).push(checksOf(treatment, one));
    }
    return this.routes.get(server) ?? [];
  }
}

/** If one filter protects the server by itself, guards.ts already reports a way past that filter. */
function isOnlyJointlyProtected({ needsIdentity, filters }: ReachedServer): boolean {
  return needsIdentity && !filters.some(({ schema, exposure }) => schema.identifies === true && exposure === 0);
}

function checksOf({ checksClients }: Treatment, { filters, needsIdentity }: ReachedServer): Checks {
  const coversAllPaths = ({ paths }: RouteFilter): boolean =>
    paths?.some(({ kind, text }) => kind === 'prefix' && text === '/') ?? true;
  const guards = filters.filter((filter) => filter.exposure === 0 && coversAllPaths(filter));
  return {
    publicPaths: checksClients
      ? []
      : filters.flatMap(({ schema, spec }) => schema.authentication?.(spec).publicPaths ?? []),
    identifies: checksClients || needsIdentity || guards.some(({ schema }) => schema.identifies === true),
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
