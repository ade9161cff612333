// One instance of a proxy-wasm module, with its root context, its timer and a context for each request.
//
// A module is not reentrant. Effects of a host function that could call it again, such as resuming a request, are
// therefore queued with later() until the current callback has returned.

import { discard } from '#proxy/toolkit/wasm/discard.ts';
import { engine, type Memory, type Table } from '#proxy/toolkit/wasm/engine.ts';
import { refuelName, startName } from '#proxy/toolkit/wasm/fuel.ts';
import { TimeLimit, TimeLimitError } from '#proxy/toolkit/wasm/time-limit.ts';
import { type HostFunction, isToolchainImport, toolchainImport } from '#proxy/toolkit/wasm/toolchain-imports.ts';
import { explainedTrap, startMs } from '../failures.ts';
import { timeoutOf } from '../schema.ts';
import { type Callbacks, rootId } from './abi.ts';
import { hostFunctions } from './host-functions.ts';
import type { InstanceHost, PluginHost, StreamHost } from './host.ts';
import { HttpCalls } from './http-calls.ts';
import { PluginMemory } from './memory.ts';

type Exports = Callbacks & { readonly memory: Memory; readonly [startName]?: () => void; readonly [refuelName]: Table };

export class Instance implements InstanceHost {
  readonly plugin: PluginHost;
  readonly exports: Callbacks;
  readonly memory: PluginMemory;
  readonly calls = new HttpCalls(this);
  readonly streams = new Map<number, StreamHost>();
  readonly rootProperties = new Map<string, string>();
  stream: StreamHost | null = null;
  /** A retired instance takes no new requests, and stops when its last request ends. */
  isRetired = false;
  private isOver = false;
  private readonly limit = new TimeLimit();
  private readonly timeoutMs: number;
  private readonly maxBytes: number;
  private readonly retireBytes: number;
  private readonly waiting: (() => void)[] = [];
  private isRunning = true;
  private lastId = rootId;
  private stopTicks: (() => void) | null = null;

  /** Throws if the module fails to start. */
  constructor(plugin: PluginHost) {
    this.plugin = plugin;
    this.timeoutMs = timeoutOf(plugin.spec);
    this.maxBytes = plugin.spec.maxMemoryMiB * 2 ** 20;
    plugin.scope.count('instances');
    // checkModule() has verified the exports.
    const exports = new engine.Instance(plugin.loaded.module, this.link()).exports as unknown as Exports;
    exports[refuelName].set(0, this.limit.refuel);
    this.exports = exports;
    this.memory = new PluginMemory(exports.memory, exports.proxy_on_memory_allocate ?? exports.malloc ?? (() => 0));
    this.limit.start(startMs);
    try {
      this.configure(exports);
    } catch (error) {
      this.end();
      throw new Error(`the module cannot start: ${this.explained(error).message}`, { cause: error });
    } finally {
      plugin.log.flush();
    }
    // Allocators double the memory, so one that is more than half full may not be able to grow again.
    this.retireBytes = (this.maxBytes + this.memory.bytes.length) / 2;
    this.drain();
  }

  /** Returns the ID of the stream's context. */
  add(stream: StreamHost): number {
    do this.lastId = this.lastId === 2 ** 31 - 1 ? rootId + 1 : this.lastId + 1;
    while (this.streams.has(this.lastId));
    this.streams.set(this.lastId, stream);
    return this.lastId;
  }

  remove(stream: StreamHost): void {
    const { exports } = this;
    this.call(stream, () => {
      exports.proxy_on_done?.(stream.id);
      exports.proxy_on_log?.(stream.id);
      exports.proxy_on_delete?.(stream.id);
    });
    this.streams.delete(stream.id);
    if (this.isRetired || this.memory.bytes.length > this.retireBytes) this.retire();
  }

  /** Runs callbacks within the time limit. If they fail, all requests of the instance fail. */
  call(stream: StreamHost | null, callbacks: () => void): void {
    if (this.isOver) return;
    this.stream = stream;
    this.isRunning = true;
    this.limit.start(this.timeoutMs);
    try {
      callbacks();
    } catch (error) {
      this.crash(error);
    }
    this.stream = null;
    this.plugin.log.flush();
    this.drain();
  }

  later(step: () => void): void {
    this.waiting.push(step);
    if (!this.isRunning) this.drain();
  }

  /** 0 stops the timer. */
  tickEvery(ms: number): void {
    this.stopTicks?.();
    this.stopTicks = null;
    if (ms === 0) return;
    this.stopTicks = this.plugin.scope.timer(ms, () => {
      this.tickEvery(ms);
      this.call(null, () => this.exports.proxy_on_tick?.(rootId));
    });
  }

  retire(): void {
    this.isRetired = true;
    if (this.streams.size === 0) this.end();
  }

  private configure(exports: Exports): void {
    exports[startName]?.();
    if (exports._initialize === undefined) exports._start?.();
    else {
      exports._initialize();
      exports.main?.(0, 0);
    }
    exports.proxy_on_context_create?.(rootId, 0);
    if (exports.proxy_on_vm_start?.(rootId, 0) === 0)
      throw new Error('`proxy_on_vm_start` returned false; see the log');
    if (exports.proxy_on_configure?.(rootId, this.plugin.configuration.length) === 0) {
      throw new Error('it rejects its configuration; see the log, and correct `configuration`');
    }
  }

  private drain(): void {
    this.isRunning = false;
    while (this.waiting.length > 0) this.waiting.shift()?.();
  }

  private crash(thrown: unknown): void {
    const { plugin } = this;
    const error = this.explained(thrown);
    if (thrown instanceof TimeLimitError) plugin.scope.count('timeouts');
    plugin.lost.add(this.limit.usedMs);
    plugin.trouble(error);
    this.end();
    for (const stream of this.streams.values()) stream.fail(error);
  }

  private end(): void {
    if (this.isOver) return;
    this.isOver = this.isRetired = true;
    this.tickEvery(0);
    this.calls.cancel();
    discard(this.memory.memory);
  }

  private explained(thrown: unknown): Error {
    return explainedTrap(thrown, this.memory.bytes.length * 2 > this.maxBytes);
  }

  private link(): object {
    const { limit, plugin } = this;
    const own: Readonly<Record<string, HostFunction | undefined>> = hostFunctions(this);
    const toolchainHost = {
      memory: () => this.memory.bytes,
      print: (text: string, isError: boolean) => plugin.log.print(text, isError),
    };
    const imports: Record<string, Record<string, HostFunction>> = {};
    for (const name of plugin.loaded.imports) {
      const dot = name.indexOf('.');
      const field = name.slice(dot + 1);
      const call = isToolchainImport(name) ? toolchainImport(name, toolchainHost) : own[field];
      // The module consumes no fuel while a host function runs.
      (imports[name.slice(0, dot)] ??= Object.create(null) as Record<string, HostFunction>)[field] = (...args) => {
        limit.check();
        if (call === undefined) throw new Error(`it calls \`${field}\`, which the gateway does not support`);
        return call(...args);
      };
    }
    return imports;
  }
}
