// Runs the template of a filter on the requests, responses and data of its pipeline.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError, prefixedDetail } from '#proxy/protocols/exchange/error.ts';
import { reject, rejectUnlessTolerated } from '#proxy/pipeline/answers.ts';
import { keepBuilt, maxBuiltBytes, refusalToKeep } from '#proxy/pipeline/assembly/built-memory.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';
import { Fault, TemplateError } from '../errors.ts';
import { type Host, spentMemory, withMemory } from '../limits.ts';
import { type Output, type Template, type TemplateOptions, compileTemplate } from '../template.ts';
import { keptOfParsing } from '../formats/yaml.ts';
import { MissingValues } from './missing-values.ts';
import { type Bodies, BodyUse } from './template-bodies.ts';
import { TemplateData } from './template-data.ts';
import { ClientFault } from './template-http.ts';
import { urlEscapes } from './url-values.ts';
import { Replay } from '../replay.ts';
import { sharingParses } from '../shared-parses.ts';

/** Handles the output of the template. Throwing a Fault gives the result `buildErr`. */
type UseOutput<R extends string> = (output: Output) => ResultOrToken<R>;

interface FailureOptions {
  /** Whether an existing response is kept when the template fails, if the flow tolerates that. */
  readonly keepsResponse: boolean;
}

export class FilterTemplate {
  private readonly compiled: Compiled;
  private readonly scope: FilterScope;
  private readonly keepsResponse: boolean;
  private missing: MissingValues | null = null;

  constructor(
    source: string,
    options: TemplateOptions & FailureOptions & { readonly printsUrl?: true },
    scope: FilterScope,
  ) {
    const { leftDelim = '', rightDelim = '' } = options;
    this.compiled = compileOnce(JSON.stringify([source, leftDelim, rightDelim, options.printsUrl === true]));
    this.scope = scope;
    this.keepsResponse = options.keepsResponse;
  }

  /** Exposed by the filter instance. */
  readonly readsResponse = (namespace: string): boolean => this.compiled.bodies.readsResponse(namespace);

  /** Exposed by the filter instance. */
  readonly states = (): Iterable<LiveState> => this.missing?.states() ?? [];

  run<R extends string = never>(
    ctx: RequestContext,
    use: UseOutput<R>,
    { replacesResponse = false } = {},
  ): ResultOrToken<R | 'buildErr'> {
    return this.compiled.bodies.read<R | 'buildErr'>(
      ctx,
      (bodies) => (bodies instanceof ProxyError ? this.fail(ctx, bodies) : this.finish(ctx, bodies, use)),
      replacesResponse,
    );
  }

  private finish<R extends string = never>(
    ctx: RequestContext,
    bodies: Bodies,
    use: UseOutput<R>,
  ): ResultOrToken<R | 'buildErr'> {
    try {
      return withMemory(maxBuiltBytes(bodies), () => this.build(ctx, bodies, use));
    } catch (error) {
      if (error instanceof Fault || error instanceof TemplateError) return this.fail(ctx, error);
      throw error;
    }
  }

  /** Charges the request, which retains the output, for what exceeds the bodies that were sent. */
  private build<R extends string = never>(
    ctx: RequestContext,
    bodies: Bodies,
    use: UseOutput<R>,
  ): ResultOrToken<R | 'buildErr'> {
    const output = sharingParses(() => this.compiled.template.render(new TemplateData(ctx, bodies), this.hostOf(ctx)));
    const refusal = refusalToKeep(ctx, output.text.length);
    if (refusal !== null) return this.fail(ctx, refusal);
    const before = spentMemory();
    const result = use(output);
    let kept = output.text.length + (spentMemory() - before) * keptOfParsing;
    for (const { length } of bodies.values()) kept -= length;
    keepBuilt(ctx, kept);
    return result;
  }

  private hostOf(ctx: RequestContext): Host {
    const { scope, compiled } = this;
    const host = hostOf(ctx, scope, (action) =>
      Replay.once('missing', () =>
        (this.missing ??= new MissingValues(compiled.template.tree, scope)).note(ctx, action),
      ),
    );
    // Only caches need to know what depends on a response. A route with a cache has `originalRequest`, but the filters
    // of a listener run before the route is known.
    const mayMeetCache = ctx.originalRequest !== null || ctx.ruleUnit === '';
    return mayMeetCache ? { ...host, tracksResponses: true } : host;
  }

  private fail(ctx: RequestContext, error: Error): 'buildErr' {
    failBuild(ctx, this.scope, { error, keepsResponse: this.keepsResponse });
    return 'buildErr';
  }
}

interface Compiled {
  readonly template: Template;
  readonly bodies: BodyUse;
}

/** Cached by text and delimiters: each template takes about 6 KB, and thousands of routes may share the same few. */
const compileOnce = parsedOnce((text): Compiled => {
  const [source, leftDelim, rightDelim, printsUrl] = JSON.parse(text) as [string, string, string, boolean];
  const template = compileTemplate(source, { leftDelim, rightDelim }, printsUrl ? urlEscapes : undefined);
  return { template, bodies: new BodyUse([template.tree]) };
});

/** Responds with 503, or with the status for a body that cannot be read, and logs the reason. */
export function failBuild(
  ctx: RequestContext,
  scope: Pick<FilterScope, 'name'>,
  { error, keepsResponse }: FailureOptions & { readonly error: Error },
): void {
  const { code, status } = classify(error);
  const detail = error instanceof ProxyError ? error.detail : error.message;
  const cause = new ProxyError(code, prefixedDetail(`filter ${scope.name}: `, detail), { status });
  if (keepsResponse) rejectUnlessTolerated(ctx, 'buildErr', cause);
  else reject(ctx, cause);
}

function classify(error: Error): Pick<ProxyError, 'code' | 'status'> {
  if (error instanceof ProxyError) return error;
  if (error.cause instanceof ClientFault) return { code: 'FilterRejected', status: error.cause.status };
  return { code: 'FilterFailed', status: 503 };
}

/** Template functions log to the request's line in the access log. */
export function hostOf(ctx: RequestContext, scope: Pick<FilterScope, 'random'>, onMissing?: Host['onMissing']): Host {
  return {
    now: Date.now,
    random: () => Replay.once('random', () => scope.random()),
    log(level, text) {
      if (level !== 'debug') Replay.once('log', () => ctx.addTag(`${level}: ${text}`));
    },
    onMissing,
  };
}
