// Runs the template of a filter on the requests, responses and data of its pipeline. Bodies are only read if the template
// uses them, up to 4 MiB each.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { isEventStream } from '#proxy/protocols/exchange/event-stream.ts';
import { isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { reject } from '#proxy/pipeline/answers.ts';
import { keepBuilt, maxBuiltBytes, refusalToKeep } from '#proxy/pipeline/build/built-memory.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { FilterScope, PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import { maxWholeBody, wholeRequest, wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';
import { Fault, TemplateError } from '../errors.ts';
import { type Host, spentMemory, withMemory } from '../limits.ts';
import { type Output, type Template, type TemplateOptions, compileTemplate } from '../template.ts';
import { fieldsOf } from '../uses.ts';
import { type Dict, GoMap, setMember } from '../values.ts';
import { parseJsonBody } from '../formats/json.ts';
import { keptOfParsing } from '../formats/yaml.ts';
import { MissingValues } from './missing-values.ts';
import { BodyNeeded, ClientFault, RequestObject, ResponseObject, unread } from './template-http.ts';

/** Handles the output of the template. Throwing a Fault gives the result `buildErr`. */
export type UseOutput<R extends string> = (output: Output) => ResultOrToken<R>;

export interface Failing {
  /** Whether an existing response is kept when the template fails. */
  readonly keepsResponse: boolean;
}

export class FilterTemplate {
  private readonly compiled: Compiled;
  private readonly scope: FilterScope;
  private readonly failing: Failing;
  private missing: MissingValues | null = null;

  constructor(source: string, options: TemplateOptions & Failing, scope: FilterScope) {
    const { leftDelim = '', rightDelim = '' } = options;
    this.compiled = compileOnce(JSON.stringify([source, leftDelim, rightDelim]));
    this.scope = scope;
    this.failing = options.keepsResponse ? keeping : replacing;
  }

  /**
   * Exposed by the filter instance. For another namespace, reading the status counts too, because the client's
   * conditional headers are not meant for that response.
   */
  readonly readsResponse = (namespace: string): boolean => {
    const { responses, mentionsResponse, mentionsOthers } = this.compiled.bodies;
    if (namespace === defaultNamespace) return mentionsResponse && responses?.has(namespace) !== false;
    return mentionsOthers || (mentionsResponse && responses?.size !== 0);
  };

  /** Exposed by the filter instance. */
  readonly states = (): Iterable<LiveState> => this.missing?.states() ?? [];

  run<R extends string = never>(ctx: RequestContext, use: UseOutput<R>): ResultOrToken<R | 'buildErr'> {
    const { bodies } = this.compiled;
    const messages = bodies.reads ? wantedOf(ctx, bodies) : [];
    if (messages.length === 0) return this.finish(ctx, none, use);
    const token = ctx.defer<R | 'buildErr'>();
    this.readAndFinish(ctx, messages, use);
    return token;
  }

  /** A stream or a large response is only read once the template gets to its body. The template then runs again. */
  private readAndFinish<R extends string = never>(
    ctx: RequestContext,
    messages: readonly Wanted[],
    use: UseOutput<R>,
  ): void {
    const token = ctx.defer();
    readAll(messages, (error, read) => {
      if (ctx.aborted !== null) return;
      let result: ResultOrToken<R | 'buildErr'>;
      try {
        result = error === null ? this.finish(ctx, read, use) : this.fail(ctx, error);
      } catch (thrown) {
        if (!(thrown instanceof BodyNeeded)) return token.fail(thrown);
        const needed = messages.map((one) => (one.message.headers === thrown.headers ? { ...one, waits: false } : one));
        return this.readAndFinish(ctx, needed, use);
      }
      if (typeof result === 'string') token.complete(result);
    });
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
    const output = this.compiled.template.render(new TemplateData(ctx, bodies), this.hostOf(ctx));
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
    return {
      now: Date.now,
      random: () => scope.random(),
      log(level, text) {
        if (level !== 'debug') ctx.addTag(`${level}: ${text}`);
      },
      onMissing: (action) => (this.missing ??= new MissingValues(compiled.template.tree, scope)).note(ctx, action),
    };
  }

  private fail(ctx: RequestContext, error: Error): 'buildErr' {
    failBuild(ctx, this.scope, { error, ...this.failing });
    return 'buildErr';
  }
}

const keeping: Failing = { keepsResponse: true };
const replacing: Failing = { keepsResponse: false };

interface Compiled {
  readonly template: Template;
  readonly bodies: BodyUse;
}

/** Cached by text and delimiters: each template takes about 6 KB, and thousands of routes may share the same few. */
const compileOnce = parsedOnce((text): Compiled => {
  const [source, leftDelim, rightDelim] = JSON.parse(text) as [string, string, string];
  const template = compileTemplate(source, { leftDelim, rightDelim });
  return { template, bodies: bodiesOf(template) };
});

/** Responds with 503, or with the status for a body that cannot be read, and logs the reason. */
export function failBuild(
  ctx: RequestContext,
  scope: Pick<FilterScope, 'name'>,
  { error, keepsResponse }: Failing & { readonly error: Error },
): void {
  const { code, status } = classify(error);
  const cause = new ProxyError(code, `filter ${scope.name}: ${error.message}`, { status });
  if (ctx.response === null || !keepsResponse) reject(ctx, cause);
  else ctx.addTag(cause.message);
}

function classify(error: Error): Pick<ProxyError, 'code' | 'status'> {
  if (error instanceof ProxyError) return error;
  if (error.cause instanceof ClientFault) return { code: 'FilterRejected', status: error.cause.status };
  return { code: 'FilterFailed', status: 503 };
}

// ── data ──

type Message = PipelineRequest | PipelineResponse;
type Bodies = ReadonlyMap<Message, Buffer>;
const none: Bodies = new Map();

/** The initial value of `.`. */
class TemplateData extends GoMap {
  private readonly ctx: RequestContext;
  private readonly bodies: Bodies;
  /** One object per message whose body was read, because the object caches the parsed body. */
  private objects: Map<Message, unknown> | null = null;
  private claims: unknown = null;

  constructor(ctx: RequestContext, bodies: Bodies) {
    super('map[string]interface {}', none as never, null);
    this.ctx = ctx;
    this.bodies = bodies;
  }

  override get entries(): ReadonlyMap<string, unknown> {
    return new Map(names.map((name) => [name, this.get(name)]));
  }

  override get(name: string): unknown {
    const { ctx } = this;
    switch (name) {
      case 'req':
        return this.request(ctx.requests.get('DEFAULT'));
      case 'resp':
        return this.response(ctx.responses.get('DEFAULT'));
      case 'requests':
        return dictOf(ctx.requests, (request) => this.request(request));
      case 'responses':
        return dictOf(ctx.responses, (response) => this.response(response));
      case 'data':
        return ctx.data;
      case 'claims':
        return (this.claims ??= parseJsonBody(ctx.readClaims()?.json ?? '{}'));
      case 'namespace':
        return ctx.namespace;
      default:
        return undefined;
    }
  }

  private request(request: PipelineRequest | undefined): unknown {
    if (request === undefined) return null;
    return this.objectOf(request, (body) => new RequestObject(request, body, this.ctx));
  }

  private response(response: PipelineResponse | undefined): unknown {
    return response === undefined ? null : this.objectOf(response, (body) => new ResponseObject(response, body));
  }

  private objectOf(message: Message, create: (body: Buffer | null) => unknown): unknown {
    const body = this.bodies.get(message);
    if (body === undefined) return create(null);
    const objects = (this.objects ??= new Map());
    if (!objects.has(message)) objects.set(message, create(body));
    return objects.get(message);
  }
}

const names = ['claims', 'data', 'namespace', 'req', 'requests', 'resp', 'responses'];

function dictOf<T>(messages: ReadonlyMap<string, T>, convert: (message: T) => unknown): Dict {
  const dict: Dict = {};
  for (const [namespace, message] of messages) setMember(dict, namespace, convert(message));
  return dict;
}

// ── bodies ──

interface BodyUse {
  readonly reads: boolean;
  /** Namespaces; null = all. */
  readonly requests: ReadonlySet<string> | null;
  readonly responses: ReadonlySet<string> | null;
  /** The template uses `.resp` or `.responses`. */
  readonly mentionsResponse: boolean;
  /** The template uses `.responses`. */
  readonly mentionsOthers: boolean;
}

const bodyFields = new Set(['RawBody', 'Body', 'JSONBody', 'YAMLBody']);

function bodiesOf({ tree }: Template): BodyUse {
  const requests = new Set<string>();
  const responses = new Set<string>();
  const fields = fieldsOf(tree);
  const uses = (name: string): boolean => fields.some(({ names: path }) => path.includes(name));
  const mentions = { mentionsResponse: uses('resp') || uses('responses'), mentionsOthers: uses('responses') };
  for (const { names: path, fromRoot } of fields) {
    if (!path.some((name) => bodyFields.has(name))) continue;
    const [first, second = ''] = path;
    if (fromRoot && first === 'req') requests.add('DEFAULT');
    else if (fromRoot && first === 'resp') responses.add('DEFAULT');
    else if (fromRoot && first === 'requests') requests.add(second);
    else if (fromRoot && first === 'responses') responses.add(second);
    else if (!fromRoot || (first !== 'data' && first !== 'claims'))
      return { reads: true, requests: null, responses: null, ...mentions };
  }
  return { reads: requests.size + responses.size > 0, requests, responses, ...mentions };
}

interface Wanted {
  readonly message: Message;
  /** The body is not read until the template needs it. */
  readonly waits: boolean;
  readonly read: (done: (error: ProxyError | null, data: Buffer) => void) => void;
}

function wantedOf(ctx: RequestContext, { requests, responses }: BodyUse): Wanted[] {
  const wanted: Wanted[] = [];
  for (const [namespace, message] of ctx.requests) {
    if (message.body === null || requests?.has(namespace) === false) continue;
    wanted.push({ message, waits: false, read: (done) => wholeRequest(message, done) });
  }
  for (const [namespace, message] of ctx.responses) {
    if (message.body === null || responses?.has(namespace) === false) continue;
    const waits = message.body.length > maxWholeBody || isEventStream(message.headers) || isGrpc(message.headers);
    wanted.push({ message, waits, read: (done) => wholeResponse(message, done) });
  }
  return wanted;
}

/** Reads the bodies sequentially, because most are already in memory. */
function readAll(wanted: readonly Wanted[], done: (error: ProxyError | null, bodies: Bodies) => void): void {
  const bodies = new Map<Message, Buffer>();
  const next = (index: number): void => {
    const one = wanted[index];
    if (one === undefined) return done(null, bodies);
    // A message may be in two namespaces.
    if (bodies.has(one.message)) return next(index + 1);
    if (one.waits) {
      bodies.set(one.message, unread);
      return next(index + 1);
    }
    one.read((error, data) => {
      if (error !== null) return done(error, bodies);
      bodies.set(one.message, data);
      next(index + 1);
    });
  };
  next(0);
}
