// Wraps a user's filter for the pipeline. The wrapper applies the timeout, checks the results, and fails a request whose
// body the filter could not read. `easegress/testing` runs this class too.

import { isAsyncFunction } from 'node:util/types';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { reject } from '#proxy/pipeline/answers.ts';
import type { FilterInstance, FilterScope, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { readResult } from './definition.ts';
import { type HookRunner, OwnContext, type ResponseFunction } from './own-context.ts';
import type { Filter } from './public-types.ts';
import { prepareForReading } from './whole-content.ts';

export interface InstanceParts {
  readonly scope: Pick<FilterScope, 'name' | 'now' | 'timer' | 'waitUntil'>;
  readonly timeoutMs: number;
  /** The results that the module declares. */
  readonly results: readonly string[];
  /** The source of the module. */
  readonly code: string;
  /** Annotates an error with its file and line, and starts its message with `prefix`. */
  readonly placed: (error: unknown, prefix?: string) => Error;
  /** Receives the promise of the filter's `dispose`, and returns the promise that shutdown waits for. */
  readonly disposing: (outcome: Promise<void>) => Promise<void>;
}

/**
 * Finds a call that reads a body in a module's source. The server must be asked for the whole response before the module
 * makes that call.
 */
const bodyCall = /\.(?:text|bytes)\(\)/;

export class CustomInstance implements FilterInstance, HookRunner {
  readonly results: readonly string[];
  private readonly filter: Filter;
  private readonly parts: Omit<InstanceParts, 'code' | 'results'>;
  private readonly readsBodies: boolean;
  private isDisposed = false;

  constructor(filter: Filter, { code, results, ...parts }: InstanceParts) {
    this.filter = filter;
    this.parts = parts;
    this.readsBodies = bodyCall.test(code);
    this.results = ['responded', ...results];
  }

  readsResponse(namespace: string, own: string): boolean {
    return this.readsBodies && namespace === own;
  }

  handle(ctx: RequestContext): string | Promise<string> {
    const { request, namespace } = ctx;
    if (request === null) throw new Error(`there is no request in namespace ${namespace}`);
    const own = new OwnContext(ctx, request, this);
    try {
      const result = this.filter.handle(own);
      if (result instanceof Promise || own.pendingRead !== null) return this.handleLater(result, own);
      return this.checked(result, own);
    } catch (error) {
      own.abandon();
      throw this.parts.placed(error);
    }
  }

  private async handleLater(pending: unknown, own: OwnContext): Promise<string> {
    let result: string;
    try {
      result = this.checked(await this.inTime('`handle`', this.parts.timeoutMs, own, pending), own);
    } catch (error) {
      own.abandon();
      throw this.parts.placed(error);
    }
    const { responseFailure, request, ctx } = own;
    // After a server has responded, a long request body is no longer buffered. Failing to read that body breaks nothing.
    const failure = ctx.response === null ? request.readFailure : responseFailure;
    if (failure === null) return result;
    const code = codeOf(failure) === 'PayloadTooLarge' ? 'PayloadTooLarge' : 'FilterFailed';
    const { message } = this.parts.placed(unreplaced(failure));
    if (result === '') throw new ProxyError(code, message);
    // The result may jump to a filter that responds. If none does, the client must not get the broken response's status.
    if (responseFailure !== null) reject(ctx, new ProxyError(code, this.prefix + message));
    return result;
  }

  private checked(result: unknown, own: OwnContext): string {
    // A filter that refuses a request must stop it, even if its author has left out `return`.
    return result === undefined && own.hasResponded ? 'responded' : readResult(result, this.results);
  }

  addHook(own: OwnContext, change: ResponseFunction): void {
    if (this.readsBodies && isAsyncFunction(change)) prepareForReading(own.ctx);
    own.ctx.onResponse((response) => this.runHook(own, change, response));
  }

  private runHook(own: OwnContext, change: ResponseFunction, response: PipelineResponse): Promise<void> | undefined {
    try {
      const view = own.beginHook(response);
      const result = change(view);
      // The response does not need the request's body, so a synchronous function may read that body in the background.
      return result instanceof Promise || view.reading !== null ? this.finishHook(result, own) : undefined;
    } catch (error) {
      throw this.parts.placed(error, this.prefix);
    }
  }

  private async finishHook(pending: unknown, own: OwnContext): Promise<void> {
    const { scope, timeoutMs, placed } = this.parts;
    own.hookDeadline ??= scope.now() + timeoutMs;
    try {
      await this.inTime('the function for `onResponse`', Math.max(0, own.hookDeadline - scope.now()), own, pending);
    } catch (error) {
      throw placed(error, this.prefix);
    }
    const failure = own.responseFailure ?? own.request.readFailure;
    if (failure !== null) throw new ProxyError('FilterFailed', placed(unreplaced(failure), this.prefix).message);
  }

  /** Starts the errors of functions for `onResponse`. The pipeline only adds the filter's name to the errors of `handle`. */
  private get prefix(): string {
    return `filter ${this.parts.scope.name}: `;
  }

  /** Waits for `pending`, and then for the reads of bodies that the filter has not awaited. Rejects after `ms`. */
  private inTime(what: string, ms: number, own: OwnContext, pending: unknown): Promise<unknown> {
    const { scope, timeoutMs } = this.parts;
    return new Promise((resolve, fail) => {
      const cancel = scope.timer(ms, () => fail(new Error(`${what} has not finished within ${timeoutMs / 1000} s`)));
      afterReads(pending, own).finally(cancel).then(resolve, fail);
    });
  }

  /** At shutdown, live filters are not released, but their `dispose` must run all the same. */
  flush(): Promise<void> {
    this.dispose();
    return Promise.resolve();
  }

  /** Runs while a change is committed. An error here would crash the thread, and again with every later version. */
  dispose(): void {
    if (this.isDisposed) return;
    this.isDisposed = true;
    const run = async (): Promise<void> => {
      await this.filter.dispose?.();
    };
    this.parts.scope.waitUntil(this.parts.disposing(run()));
  }
}

async function afterReads(pending: unknown, own: OwnContext): Promise<unknown> {
  const result: unknown = await pending;
  while (own.pendingRead !== null) await Promise.allSettled([own.pendingRead]);
  return result;
}

function unreplaced(failure: Error): Error {
  return new Error(`${messageOf(failure)}; after a failed read, the filter must call \`setBody\` or \`ctx.respond\``);
}
