// The variables of one request. All filters of a request share them, so a later filter still knows the target that the client
// sent, and the values that an earlier filter has set.

import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { normalPath } from '#proxy/common/primitives/paths/normal-path.ts';
import { plainPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { branchSlot } from '#proxy/pipeline/slot.ts';
import { unescapeBytes } from './bytes.ts';

const noGroups: readonly string[] = [];

export class Variables {
  readonly ctx: RequestContext;
  readonly request: PipelineRequest;
  /** These three hold the values that the first filter with variables saw. */
  readonly method: string;
  readonly target: string;
  readonly authority: string;
  /** The response that status and header variables refer to, if it is not the context's. */
  response: Pick<PipelineResponse, 'status' | 'headers' | 'upstream'> | null = null;
  /** The groups of the last regular expression that matched. */
  groups: readonly (string | undefined)[] = noGroups;
  /** True if the groups come from the decoded path. */
  hasDecodedGroups = false;
  private own: Map<string, string> | null = null;
  private pathSource = '';
  private decoded = '';
  private isPlain = false;

  constructor(
    ctx: RequestContext,
    request: PipelineRequest,
    first: Pick<Variables, 'method' | 'target' | 'authority'> = request,
  ) {
    this.ctx = ctx;
    this.request = request;
    this.method = first.method;
    this.target = first.target;
    this.authority = first.authority;
  }

  /** The current path, decoded and normalised as in nginx. */
  get path(): string {
    this.readPath();
    return this.decoded;
  }

  /** True if the current path has nothing that servers interpret differently, such as escapes or dot segments. */
  get hasPlainPath(): boolean {
    this.readPath();
    return this.isPlain;
  }

  private readPath(): void {
    const { target } = this.request;
    if (target === this.pathSource) return;
    this.pathSource = target;
    const plain = plainPathOf(target);
    this.isPlain = plain !== null;
    this.decoded = plain ?? nginxPathOf(target);
  }

  /** Returns a view with a different `$host`, `$request_uri` or request. Variables that are set later are shared. */
  withUrl(authority: string, target: string, request = this.request): Variables {
    const other = new Variables(this.ctx, request, { method: this.method, target, authority });
    other.own = this.own ??= new Map();
    other.groups = this.groups;
    other.hasDecodedGroups = this.hasDecodedGroups;
    return other;
  }

  /** Returns the variables for a request that goes on in another route. */
  continuedIn(ctx: RequestContext, request: PipelineRequest): Variables {
    const other = new Variables(ctx, request, this);
    other.own = this.own;
    return other;
  }

  /** `name` is in lower case. */
  get(name: string): string | undefined {
    return this.own?.get(name);
  }

  set(name: string, value: string): void {
    (this.own ??= new Map()).set(name, value);
  }
}

function nginxPathOf(target: string): string {
  const decoded = unescapeBytes(rawPathOf(target));
  return normalPath(decoded) ?? normalPath(decoded.replaceAll(/\/\.\.(?=\/|$)/g, '/')) ?? '/';
}

export const variablesSlot = branchSlot<Variables | null>(null);

export function variablesOf(ctx: RequestContext, request: PipelineRequest): Variables {
  const known = ctx.get(variablesSlot);
  if (known?.request === request) return known;
  const variables = new Variables(ctx, request);
  ctx.set(variablesSlot, variables);
  return variables;
}
