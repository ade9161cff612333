// Reads the bodies that templates use. A body that every run uses is read before the template runs. So is the body of a
// response that cannot reach the client, because dropping that body would close the connection and stop the server's work.
// Any other body is only read once a template gets to it, and otherwise keeps streaming, whatever its type and length.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { isLiveStream } from '#proxy/protocols/exchange/stream-types.ts';
import { Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import { PipelineInstance } from '#proxy/pipeline/instance.ts';
import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import type { ResultOrToken } from '#proxy/pipeline/later.ts';
import { maxWholeBody, wholeRequest, wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { Replay } from '../replay.ts';
import type { Tree } from '../tree.ts';
import { fieldsOf, type FieldUse, unconditionalFieldsOf } from '../uses.ts';
import { SkippedBody } from './skipped-body.ts';
import { BodyNeeded, unread } from './template-http.ts';

export type Message = PipelineRequest | PipelineResponse;
export type Bodies = ReadonlyMap<Message, Buffer>;

/** Runs the templates, or reports the body that could not be read. It is called again if it throws BodyNeeded. */
type UseBodies<R extends string> = (bodies: Bodies | ProxyError) => ResultOrToken<R>;

const none: Bodies = new Map();
const bodyFields = new Set(['RawBody', 'Body', 'JSONBody', 'YAMLBody']);
/** Names of the data under which there is no request or response, although a member may be called `Body`. */
const withoutMessages = new Set(['claims', 'data', 'params']);

/** The bodies that some templates use. */
export class BodyUse {
  /** The namespaces whose bodies are used. Null stands for all, if a template reaches a body through a variable. */
  private readonly requests: Set<string> | null = new Set();
  private readonly responses: Set<string> | null = new Set();
  /** A template uses `.resp` or `.responses`. */
  private readonly mentionsResponse: boolean;
  /** A template uses `.responses`. */
  private readonly mentionsOthers: boolean;
  private readonly unconditional: readonly BodyPlace[];

  /** `mayNotRun` is for the templates of a loop, which may have no items. */
  constructor(trees: readonly Tree[], { mayNotRun = false } = {}) {
    const fields = trees.flatMap(fieldsOf);
    const uses = (name: string): boolean => fields.some(({ names }) => names.includes(name));
    this.mentionsOthers = uses('responses');
    this.mentionsResponse = this.mentionsOthers || uses('resp');
    for (const [side, namespace] of fields.flatMap(bodyOf)) {
      if (side === 'any') this.requests = this.responses = null;
      else this[side]?.add(namespace);
    }
    this.unconditional = mayNotRun ? [] : trees.flatMap(unconditionalFieldsOf).flatMap(bodyOf);
  }

  readsRequest(namespace: string): boolean {
    return this.requests?.has(namespace) !== false;
  }

  /**
   * As in FilterInstance. For another namespace, reading the status counts too, because the client's conditional headers
   * are not meant for that response.
   */
  readsResponse(namespace: string): boolean {
    const { responses, mentionsResponse, mentionsOthers } = this;
    if (namespace === defaultNamespace) return mentionsResponse && responses?.has(namespace) !== false;
    return mentionsOthers || (mentionsResponse && responses?.size !== 0);
  }

  /**
   * Reads up to 4 MiB of each body, and ends the node with the result of `use`. `replacesResponse` says that the filter
   * always replaces the response of its namespace, which therefore cannot reach the client.
   */
  read<R extends string = never>(ctx: RequestContext, use: UseBodies<R>, replacesResponse = false): ResultOrToken<R> {
    const wanted = this.requests?.size === 0 && this.responses?.size === 0 ? [] : this.wantedOf(ctx, replacesResponse);
    if (wanted.length === 0) return use(none);
    const token = ctx.defer<R>();
    readAndUse(ctx, wanted, wanted.some(({ isLazy }) => isLazy) ? replaying(use) : use);
    return token;
  }

  private wantedOf(ctx: RequestContext, replacesResponse: boolean): Wanted[] {
    const wanted: Wanted[] = [];
    for (const [namespace, message] of ctx.requests) {
      if (message.body === null || !this.readsRequest(namespace)) continue;
      const isLazy = this.isLazy('requests', namespace, message);
      wanted.push({ message, isLazy, read: (done) => wholeRequest(message, done) });
    }
    for (const [namespace, message] of ctx.responses) {
      if (message.body === null || this.responses?.has(namespace) === false) continue;
      let isLazy = this.isLazy('responses', namespace, message);
      if (isLazy && message.status !== 101 && message.body.length <= maxWholeBody && !isLiveStream(message.headers)) {
        isLazy = !(replacesResponse && namespace === ctx.namespace) && mayReachClient(ctx, namespace);
        if (isLazy) message.body = new SkippedBody(message.body);
      }
      wanted.push({ message, isLazy, read: (done) => wholeResponse(message, done) });
    }
    return wanted;
  }

  private isLazy(side: BodyPlace[0], namespace: string, { body }: Message): boolean {
    if (body instanceof BufferBody && body.length <= maxWholeBody) return false;
    return !this.unconditional.some((place) => place[0] === side && place[1] === namespace);
  }
}

/** A response outside the default namespace only reaches the client if a filter passes it on with `sourceNamespace`. */
function mayReachClient(ctx: RequestContext, namespace: string): boolean {
  if (namespace === defaultNamespace || !(ctx instanceof Context && ctx.flow instanceof PipelineInstance)) return true;
  return [...ctx.flow.nodes, ...ctx.laterReaders].some(({ filter }) => filter?.streamedNamespace === namespace);
}

/** `any` if only a run can tell, because the template reaches the body through a variable. */
type BodyPlace = readonly [side: 'requests' | 'responses' | 'any', namespace: string];

/** The body that a field reads, if any. */
function bodyOf({ names, fromRoot }: FieldUse): BodyPlace[] {
  if (!names.some((name) => bodyFields.has(name))) return [];
  const [first = '', second = ''] = fromRoot ? names : [];
  if (first === 'req') return [['requests', defaultNamespace]];
  if (first === 'resp') return [['responses', defaultNamespace]];
  if (first === 'requests' || first === 'responses') return [[first, second]];
  return withoutMessages.has(first) ? [] : [['any', '']];
}

interface Wanted {
  readonly message: Message;
  /** The body is not read until a template needs it. */
  readonly isLazy: boolean;
  readonly read: (done: (error: ProxyError | null, data: Buffer) => void) => void;
}

function replaying<R extends string>(use: UseBodies<R>): UseBodies<R> {
  const replay = new Replay();
  return (bodies) => replay.attempt(() => use(bodies));
}

/** If a template gets to a lazy body, reads that body and runs the template again. */
function readAndUse<R extends string>(ctx: RequestContext, wanted: readonly Wanted[], use: UseBodies<R>): void {
  const token = ctx.defer();
  readAll(wanted, (bodies) => {
    if (ctx.aborted !== null) return;
    let result: ResultOrToken<R>;
    try {
      result = use(bodies);
    } catch (thrown) {
      if (!(thrown instanceof BodyNeeded)) return token.fail(thrown);
      const needed = wanted.map((one) => (one.message.headers === thrown.headers ? { ...one, isLazy: false } : one));
      return readAndUse(ctx, needed, use);
    }
    keepUnreadRequests(ctx, wanted);
    if (typeof result === 'string') token.complete(result);
  });
}

/** Retries and later filters can use a request body that a template has read, so they also can if a condition has skipped it. */
function keepUnreadRequests(ctx: RequestContext, wanted: readonly Wanted[]): void {
  for (const { message, isLazy } of wanted) {
    if (isLazy && !('status' in message) && (message.body?.length ?? 0) <= maxWholeBody)
      ctx.keepBody(message, maxWholeBody);
  }
}

/** Reads the bodies sequentially, because most are already in memory. */
function readAll(wanted: readonly Wanted[], done: (bodies: Bodies | ProxyError) => void): void {
  const bodies = new Map<Message, Buffer>();
  const next = (index: number): void => {
    const one = wanted[index];
    if (one === undefined) return done(bodies);
    // A message may be in two namespaces.
    if (bodies.has(one.message)) return next(index + 1);
    if (one.isLazy) {
      bodies.set(one.message, unread);
      return next(index + 1);
    }
    one.read((error, data) => {
      if (error !== null) return done(error);
      bodies.set(one.message, data);
      next(index + 1);
    });
  };
  next(0);
}
