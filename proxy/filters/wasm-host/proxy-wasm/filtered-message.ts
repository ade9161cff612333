// A request or a response on its way through a proxy-wasm module: head, body and trailers. The module can pause at each. A paused
// head stops everything until the module resumes it. A paused body is buffered, and the module is called again with more.
//
// The head is held back until the module releases the first body bytes. A module that buffers a body can therefore
// still send its own response, and the length of a changed body is known. The heads of streams, and of responses of
// unknown length, are forwarded at once.
//
//   head ──resumed──▶ body ──source ends──▶ ended ──resumed──▶ passed
//    └─── there is no body for the module ─────────────────────▶┘
//
// The module is called in `head`, for each chunk in `body`, and for the last chunk and the trailers in `ended`. In `passed`
// it has released everything. A failure or a cancellation leads from any step to `dropped`.

import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import { adjustValidators, dropLengthAndDigests } from '#proxy/pipeline/bodies/content-fields.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, BodySink } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { type BodyAccount, HeldBytes, holdBytes } from '#proxy/protocols/exchange/memory-budget.ts';
import { isLiveStream } from '#proxy/protocols/exchange/stream-types.ts';
import type { WasmHostSpec } from '../schema.ts';
import type { Callbacks } from './abi.ts';
import { type HeaderMap, countOf } from './header-maps.ts';
import { PluginBodyBuffer } from './body-buffer.ts';

/** What a message needs from its proxy-wasm stream (stream.ts). */
interface Owner {
  readonly id: number;
  readonly isLive: boolean;
  readonly instance: { readonly exports: Callbacks; readonly plugin: { readonly spec: WasmHostSpec } };
  call(callbacks: () => void): void;
  respond(response: PipelineResponse, details: string): void;
  fail(error: Error, status?: number): void;
  shed(): void;
}

export class FilteredMessage<M extends PipelineRequest | PipelineResponse> implements Body, BodySink {
  readonly message: M;
  /** Once the head has been forwarded, changes to it have no effect. */
  isHeadForwarded = false;
  length = -1;
  receivedBytes = 0;
  private readonly stream: Owner;
  private readonly isRequest: boolean;
  private readonly onHeadForwarded: () => void;
  private step: 'head' | 'body' | 'ended' | 'passed' | 'dropped' = 'head';
  /** Whether the head may be held back until the module releases body bytes. */
  private mayHoldHead = false;
  private source: Body | null = null;
  private sink: BodySink | null = null;
  private failure: ProxyError | null = null;
  private trailerList: HeaderList | null = null;
  /** Body bytes that the module has not released yet. */
  private readonly kept = new PluginBodyBuffer();
  /** Counts `kept` against the memory budget, from its second chunk on. */
  private held: HeldBytes | null = null;
  /** How often the module has asked for the body. */
  private bodyReads = 0;
  private isChanged = false;
  /** Chunks that the module has released, and that the sink has not taken yet. */
  private readonly ready: Buffer[] = [];
  private isPaused = false;

  constructor(stream: Owner, message: M, onHeadForwarded: () => void) {
    this.stream = stream;
    this.message = message;
    this.isRequest = 'method' in message;
    this.onHeadForwarded = onHeadForwarded;
  }

  // ── for the stream and the host functions ──

  begin(mayHoldHead: boolean): void {
    const { message } = this;
    const { exports } = this.stream.instance;
    this.mayHoldHead = mayHoldHead;
    const callback = this.isRequest ? exports.proxy_on_request_headers : exports.proxy_on_response_headers;
    const isLast = message.body === null || !this.stream.instance.plugin.spec.readBody;
    const continues = this.passes(callback, countOf(message), isLast);
    // During its callback, the module may have resumed the head itself, or have sent a response.
    if (continues && this.step === 'head') this.proceed();
  }

  /** Resumes the paused head or body. */
  proceed(): void {
    if (!this.stream.isLive) return;
    if (this.step === 'head') this.readBody();
    else if (this.isAtBody) this.releaseBody();
  }

  private get isAtBody(): boolean {
    return this.step === 'body' || this.step === 'ended';
  }

  /** False for a body of unknown length. */
  private get hasReceivedAll(): boolean {
    return this.receivedBytes === this.source?.length;
  }

  /** The buffered body bytes. Undefined before the body starts, and after all of it has been released. */
  get body(): Buffer | undefined {
    if (!this.isAtBody) return undefined;
    this.bodyReads++;
    return this.kept.bytes;
  }

  /** Replaces up to `count` bytes from `start`. */
  spliceBody(start: number, count: number, data: Buffer): void {
    const { length } = this.kept.bytes;
    const [from, to] = [Math.min(start, length), Math.min(start + count, length)];
    const growth = data.length - (to - from);
    if (length + growth > maxWholeBody * 2) throw new Error(`it set a body of more than ${sizeText(maxWholeBody * 2)}`);
    const isLengthSent = this.isHeadForwarded && this.length !== -1;
    if (isLengthSent && growth !== 0) {
      throw new Error(
        'it changed the size of a body whose length was sent; remove `content-length` from the headers first',
      );
    }
    this.kept.splice(from, to, data);
    this.isChanged = true;
  }

  /** A module can add trailers at the end of a body, and read them when it logs the request. */
  get trailers(): HeaderMap | undefined {
    if (this.step === 'passed' && this.trailerList !== null) return { headers: this.trailerList };
    return this.step === 'ended' ? { headers: (this.trailerList ??= new HeaderList()) } : undefined;
  }

  drop(cause: ProxyError): void {
    this.cancel(cause);
    this.failure = cause;
    this.flush();
  }

  forget(): void {
    this.kept.clear();
    this.held?.release();
    this.held = null;
  }

  // ── from the source ──

  chunk(data: Buffer): void {
    if (this.step !== 'body') return;
    if (!this.stream.isLive) return this.drop(new ProxyError('ClientAbort', 'the request has ended'));
    this.receivedBytes += data.length;
    if (this.kept.bytes.length > 0) (this.held ??= holdBytes(this, this.account)).add(data.length);
    this.kept.append(data);
    if (this.kept.bytes.length > maxWholeBody) {
      const error = new Error(`it buffers more of a body than ${sizeText(maxWholeBody)}`);
      return this.stream.fail(error, this.isRequest ? 413 : 500);
    }
    if (this.held !== null && this.account?.over === true) return this.stream.shed();
    // The module gets the last chunk from end(), together with `end_of_stream`.
    if (!this.hasReceivedAll && this.bodyPasses(false)) this.proceed();
  }

  end(trailers: HeaderList | null): void {
    if (this.step !== 'body') return;
    // chunk() has kept the last chunk for `end_of_stream`. With trailers, the module gets it now as an ordinary chunk.
    const needsLastChunk = trailers !== null && this.hasReceivedAll;
    const isBuffered = needsLastChunk ? !this.bodyPasses(false) : this.kept.bytes.length > 0;
    // That callback may have sent a response.
    if (this.step !== 'body') return;
    this.step = 'ended';
    this.trailerList = trailers;
    const continues = trailers === null ? this.bodyPasses(true) : this.trailersPass(trailers, isBuffered);
    if (continues) this.proceed();
  }

  error(cause: ProxyError): void {
    if (this.step === 'dropped') return;
    if (this.isHeadForwarded) this.drop(cause);
    else
      this.stream.respond({ status: cause.status, reason: '', headers: new HeaderList(), body: null }, cause.message);
  }

  // ── for the reader ──

  get account(): BodyAccount | null {
    return this.source?.account ?? null;
  }

  start(sink: BodySink): void {
    this.sink = sink;
    this.flush();
  }

  pause(): void {
    this.isPaused = true;
    this.source?.pause();
  }

  resume(): void {
    this.isPaused = false;
    this.flush();
  }

  cancel(cause: ProxyError | null): void {
    if (this.step === 'body') this.source?.cancel(cause);
    this.step = 'dropped';
    this.ready.length = 0;
    this.forget();
  }

  /** Calls the module. False if it pauses the message. */
  private passes(callback: Callbacks['proxy_on_request_body'], size: number, isLast: boolean): boolean {
    const { stream } = this;
    let action = 0;
    if (callback !== undefined && stream.isLive) {
      stream.call(() => (action = callback(stream.id, size, isLast ? 1 : 0)));
    }
    return action === 0;
  }

  private bodyPasses(isLast: boolean): boolean {
    const { exports } = this.stream.instance;
    return this.passes(
      this.isRequest ? exports.proxy_on_request_body : exports.proxy_on_response_body,
      this.kept.bytes.length,
      isLast,
    );
  }

  /** Many modules check a buffered body only at `end_of_stream`. A client must not avoid that by sending a trailer. */
  private trailersPass(trailers: HeaderList, isBuffered: boolean): boolean {
    const { exports } = this.stream.instance;
    const callback = this.isRequest ? exports.proxy_on_request_trailers : exports.proxy_on_response_trailers;
    const { bodyReads } = this;
    if (!this.passes(callback, trailers.length, false)) return false;
    const hasReadBody = this.bodyReads > bodyReads;
    return !isBuffered || hasReadBody || this.bodyPasses(true);
  }

  private readBody(): void {
    const { message } = this;
    const { body } = message;
    const isTunnel = 'status' in message && message.status === 101;
    if (body === null || isTunnel || !this.stream.instance.plugin.spec.readBody) {
      this.step = 'passed';
      return this.forwardHead();
    }
    this.step = 'body';
    this.source = body;
    message.body = this;
    const mayStreamForever = isLiveStream(message.headers) || (!this.isRequest && body.length === -1);
    if (mayStreamForever || !this.mayHoldHead) this.forwardHead();
    if (this.step === 'body') body.start(this);
  }

  private releaseBody(): void {
    const data = this.kept.bytes;
    this.forget();
    if (this.step === 'ended') this.step = 'passed';
    if (this.trailerList?.length === 0) this.trailerList = null;
    if (data.length > 0) this.ready.push(data);
    if (this.isHeadForwarded) return this.flush();
    if (this.step === 'passed') this.message.body = new BufferBody(data, this.trailerList);
    else this.source?.pause();
    this.forwardHead();
  }

  private forwardHead(): void {
    const { headers, body } = this.message;
    if (this.isChanged) dropLengthAndDigests(headers);
    if (this.isChanged && !this.isRequest) adjustValidators(headers, 'weaken');
    // A module that removes the header announces that it will change the size.
    if (body === this && headers.has('content-length')) this.length = this.source?.length ?? -1;
    this.isHeadForwarded = true;
    this.onHeadForwarded();
  }

  private flush(): void {
    while (this.sink !== null && !this.isPaused && this.ready.length > 0) this.sink.chunk(this.ready.shift() as Buffer);
    const { sink, step, failure } = this;
    if (step === 'body') return sink === null || this.isPaused ? this.source?.pause() : this.source?.resume();
    const isOver = step === 'passed' || failure !== null;
    if (sink === null || !isOver || this.ready.length > 0) return;
    this.sink = null;
    if (failure === null) sink.end(this.trailerList);
    else sink.error(failure);
  }
}
