// Asks the proxy's router where the callback of a login leads.

import type { CompiledUnit } from '#operator/compile/result.ts';
import { seesRequest } from '#proxy/common/contract/units/route-plan.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import { HostTable } from '#proxy/router/hosts/host-table.ts';
import { headOf, ofKind, routeHead, routersOf, type Units } from '#proxy/runtime/explain/dry-run.ts';

export class CallbackRouter {
  private readonly units: Units;
  private readonly tables: readonly HostTable<PipelineContent>[];

  constructor(compiled: ReadonlyMap<string, CompiledUnit>) {
    this.units = new Map(Array.from(compiled, ([name, { unit }]) => [name, unit]));
    this.tables = ofKind(this.units, 'listener').map(({ unit }) => {
      const table = new HostTable<PipelineContent>();
      for (const router of routersOf(this.units, unit.name)) table.set(router);
      return table;
    });
  }

  /**
   * The pipelines that the callback passes on each port. All ports count, because a load balancer may change the port and
   * the scheme. Null if an address list or an error hides the route.
   */
  pipelinesOf({ hostname, pathname, search }: URL): string[][] | null {
    const [authority, ip] = [hostName(hostname), '127.0.0.1'];
    const head = headOf({ method: 'GET', scheme: 'https', authority, target: pathname + search, headers: [], ip });
    const routings = this.tables.map((table) => routeHead(this.units, table, head, ip));
    if (routings.some(({ refusal }) => refusal === 'IpDenied' || refusal === 'RouteUnavailable')) return null;
    return routings.map(({ plan, refusal }) =>
      plan.stages
        .filter((stage) => (refusal === null ? seesRequest(stage) : stage.scope === 'listener'))
        .map(({ name }) => name),
    );
  }
}
