// What the filters that authenticate a request tell each other, the caches and the access log. A request has one such
// state for all of its pipelines and branches. It is created on first use.

import type { RouteStage } from '#proxy/common/contract/logins/later-rules.ts';
import type { OriginalRequest } from './original-request.ts';

export interface Cookie {
  readonly name: string;
  readonly value: string;
}

export interface StagedRoute {
  /** The pipelines between the request and its backend. Absent outside the routes of HTTP. */
  routeStages?(): readonly RouteStage[];
}

export class LoginState {
  /** The cookies of all OIDCAdaptors. The first login removes them from the request, and later logins read them here. */
  readonly cookies: Cookie[] = [];
  /** The verified user for the access log, or ``. */
  loggedUser = '';
  /** The path at which the user of a browser can log out, once a login with such a path has passed the request. */
  logoutPath: string | undefined = undefined;
  /** The unit of the last pipeline whose login has passed the request as public, or ``. */
  publicIn = '';
  /** The IDs of the filters that could have identified the client, but have let the request pass without a check. */
  private waived: Set<string> | null = null;
  private readonly route: StagedRoute;

  constructor(route: StagedRoute) {
    this.route = route;
  }

  routeStages(): readonly RouteStage[] {
    return this.route.routeStages?.() ?? [];
  }

  waive(filterId: string): void {
    (this.waived ??= new Set()).add(filterId);
  }

  /** A flow may run a filter a second time, with another outcome. */
  revokeWaiver(filterId: string): void {
    this.waived?.delete(filterId);
  }

  /** The request as caches must see it: not identified, if all filters that could identify it have waived their checks. */
  forCaches(request: OriginalRequest): OriginalRequest {
    const isAnonymous = this.waived !== null && this.waived.size >= (request.identifyingFilters ?? Infinity);
    return isAnonymous ? { ...request, isIdentified: false } : request;
  }
}

/** The unit of the pipeline that has the filter. A filter's ID is that unit's name, a slash and the filter's name. */
export function pipelineOfFilter({ id, name }: { readonly id: string; readonly name: string }): string {
  return id.slice(0, -name.length - 1);
}
