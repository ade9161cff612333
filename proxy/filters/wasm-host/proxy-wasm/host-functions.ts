// The functions that a proxy-wasm module imports. Each returns a status. If one throws, the instance ends with all its requests.
// A client can bring a module to set an invalid header, so that fails only its own request.

/* oxlint-disable max-params -- The ABI sets the parameters. */

import { createHash } from 'node:crypto';
import { asError } from '#proxy/common/primitives/errors.ts';
import { headerText } from '#proxy/common/primitives/paths/request-path.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { encodeMessage, isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { DataTable, changes } from '#proxy/toolkit/shared-data/table.ts';
import type { HostFunction } from '#proxy/toolkit/wasm/toolchain-imports.ts';
import { deleteHeader, maxHeaderBytesPerRun, setStatus } from '../messages.ts';
import { type PluginImport, rootId, status } from './abi.ts';
import { type HeaderMap, pairsOf, putValue, replacePairs, valueOf } from './header-maps.ts';
import type { InstanceHost, StreamHost } from './host.ts';
import { serialized } from './memory.ts';
import { propertyOf, setProperty } from './properties.ts';

type Functions = Readonly<Partial<Record<PluginImport, HostFunction>>>;

const empty = Buffer.alloc(0);

export function hostFunctions(instance: InstanceHost): Readonly<Record<PluginImport, HostFunction>> {
  return {
    ...headerFunctions(instance),
    ...bufferFunctions(instance),
    ...flowFunctions(instance),
    ...dataFunctions(instance),
    proxy_log(level: number, text: number, size: number) {
      // Trace and critical are logged as debug and error.
      const line = headerText(instance.memory.text(text, Math.min(size, 4096)));
      instance.plugin.log.line(Math.min(3, Math.max(0, level - 1)), line);
      return status.ok;
    },
    proxy_get_log_level: (result: number) => instance.memory.giveNumber(2, result),
    proxy_get_current_time_nanoseconds: (result: number) =>
      instance.memory.giveNumber(BigInt(Date.now()) * 1_000_000n, result),
    proxy_set_tick_period_milliseconds(ms: number) {
      instance.tickEvery(ms >>> 0);
      return status.ok;
    },
    proxy_get_status: (code: number, text: number, size: number) =>
      instance.memory.giveNumber(instance.calls.response?.head.status ?? 0, code) ||
      instance.memory.give('', text, size),
    proxy_done: () => status.ok,
    proxy_call_foreign_function: () => status.notFound,
  };
}

/** Applies a module's change to the current request. `bytes` is how much the change adds to its headers. */
function change({ stream }: InstanceHost, bytes: number, make: (stream: StreamHost) => void): number {
  if (stream === null) return status.badArgument;
  try {
    stream.headerBytes += bytes;
    if (stream.headerBytes > maxHeaderBytesPerRun)
      throw new Error(`it set more than ${maxHeaderBytesPerRun} bytes of headers`);
    make(stream);
  } catch (error) {
    stream.fail(asError(error));
  }
  return status.ok;
}

function headerFunctions(instance: InstanceHost) {
  const mapOf = (type: number): HeaderMap | undefined => {
    const { stream, calls } = instance;
    if (type === 2) return stream?.responseHead;
    if (type === 6) return calls.response?.head;
    if (type === 7) return calls.response === null ? undefined : { headers: calls.response.trailers };
    const filtered = type < 2 ? stream?.request : type < 4 ? stream?.response : null;
    return type % 2 === 0 ? filtered?.message : filtered?.trailers;
  };
  const edit = (type: number, bytes: number, make: (map: HeaderMap) => void): number => {
    const map = type < 4 ? mapOf(type) : undefined;
    return map === undefined ? status.badArgument : change(instance, bytes, () => make(map));
  };
  const put = (replaces: boolean) => (type: number, name: number, nameSize: number, value: number, size: number) =>
    edit(type, nameSize + size, (map) =>
      putValue(map, instance.memory.text(name, nameSize), instance.memory.text(value, size), replaces),
    );
  const block = (type: number): Buffer => {
    const map = mapOf(type);
    return serialized(map === undefined ? [] : pairsOf(map));
  };
  return {
    proxy_get_header_map_size: (type: number, result: number) => instance.memory.giveNumber(block(type).length, result),
    proxy_get_header_map_pairs: (type: number, result: number, size: number) =>
      instance.memory.give(block(type), result, size),
    proxy_set_header_map_pairs: (type: number, pairs: number, size: number) =>
      edit(type, size, (map) => replacePairs(map, instance.memory.pairs(pairs, size))),
    proxy_get_header_map_value(type: number, name: number, nameSize: number, result: number, size: number) {
      const map = mapOf(type);
      return instance.memory.give(map && valueOf(map, instance.memory.text(name, nameSize)), result, size);
    },
    proxy_add_header_map_value: put(false),
    proxy_replace_header_map_value: put(true),
    proxy_remove_header_map_value: (type: number, name: number, size: number) =>
      edit(type, 0, (map) => deleteHeader(map, instance.memory.text(name, size))),
  } satisfies Functions;
}

function bufferFunctions(instance: InstanceHost) {
  const messageOfBuffer = (type: number) =>
    type === 0 ? instance.stream?.request : type === 1 ? instance.stream?.response : null;
  const bufferOf = (type: number): Buffer | undefined => {
    if (type === 4) return instance.calls.response?.body;
    return type === 6 ? empty : type === 7 ? instance.plugin.configuration : messageOfBuffer(type)?.body;
  };
  return {
    proxy_get_buffer_bytes: (type: number, start: number, most: number, result: number, size: number) =>
      instance.memory.give(bufferOf(type)?.subarray(start >>> 0, (start >>> 0) + (most >>> 0)), result, size),
    proxy_get_buffer_status(type: number, size: number, flags: number) {
      const buffer = bufferOf(type);
      if (buffer === undefined) return status.notFound;
      return instance.memory.giveNumber(buffer.length, size) || instance.memory.giveNumber(0, flags);
    },
    proxy_set_buffer_bytes(type: number, start: number, replaced: number, data: number, size: number) {
      const filtered = messageOfBuffer(type);
      if (filtered?.body === undefined) return status.notFound;
      const bytes = instance.memory.data(data, size);
      return change(instance, 0, () => filtered.spliceBody(start >>> 0, replaced >>> 0, bytes));
    },
  } satisfies Functions;
}

function flowFunctions(instance: InstanceHost) {
  type Span = [address: number, size: number];
  return {
    proxy_set_effective_context(id: number) {
      const stream = instance.streams.get(id);
      if (stream === undefined && id !== rootId) return status.badArgument;
      instance.stream = stream ?? null;
      return status.ok;
    },
    proxy_continue_stream(type: number) {
      const filtered = type === 0 ? instance.stream?.request : instance.stream?.response;
      instance.later(() => filtered?.proceed());
      return status.ok;
    },
    proxy_close_stream: () => change(instance, 0, (stream) => stream.fail(new Error('it reset the request'))),
    proxy_send_local_response: (
      code: number,
      ...[details, detailsSize, body, size, pairs, pairsSize, grpcStatus]: [...Span, ...Span, ...Span, number]
    ) =>
      change(instance, 0, (stream) => {
        const { memory } = instance;
        const response = {
          status: 0,
          reason: '',
          headers: new HeaderList(),
          body: size === 0 ? null : new BufferBody(memory.data(body, size)),
        };
        setStatus(response, code === 0 ? -1 : code);
        replacePairs(response, memory.pairs(pairs, pairsSize));
        const isCall = grpcStatus >= 0 && isGrpc(stream.request.message.headers);
        const reason = headerText(memory.text(details, Math.min(detailsSize, 256))) || 'the module has responded';
        if (!isCall) return stream.respond(response, reason);
        response.headers.set('content-type', 'application/grpc');
        response.headers.set('grpc-status', String(grpcStatus));
        response.headers.set('grpc-message', encodeMessage(headerText(memory.text(body, Math.min(size, 4096)))));
        stream.respond({ ...response, status: 200, body: null }, reason);
      }),
    proxy_http_call(
      ...[pool, poolSize, headers, headersSize, body, size, trailers, trailersSize, timeoutMs, result]: [
        ...Span,
        ...Span,
        ...Span,
        ...Span,
        number,
        number,
      ]
    ) {
      const { memory, calls, plugin } = instance;
      if (calls.isFull) return status.internalFailure;
      try {
        const token = calls.start({
          pool: headerText(memory.text(pool, poolSize)),
          headers: memory.pairs(headers, headersSize),
          body: memory.data(body, size),
          trailers: memory.pairs(trailers, trailersSize),
          timeoutMs: timeoutMs >>> 0,
        });
        return memory.giveNumber(token, result);
      } catch (error) {
        plugin.trouble(error);
        return status.badArgument;
      }
    },
  } satisfies Functions;
}

function dataFunctions(instance: InstanceHost) {
  const { metrics } = instance.plugin;
  // Modules that import the functions for shared data always have a table.
  const table = instance.plugin.table as DataTable;
  const text = (address: number, size: number): string => instance.memory.text(address, size);
  /**
   * The compare-and-swap token of a value. It is a hash, so that all proxies agree. It is never 0, which skips the
   * comparison.
   */
  const casOf = (value: string): number => createHash('sha256').update(value, 'latin1').digest().readInt32LE() || 1;
  const mismatch = new Error('the value has changed');
  return {
    proxy_get_property: (path: number, pathSize: number, result: number, size: number) =>
      instance.memory.give(propertyOf(instance, text(path, pathSize)), result, size),
    proxy_set_property(path: number, pathSize: number, value: number, size: number) {
      const set = (): void => setProperty(instance, text(path, pathSize), text(value, size));
      if (instance.stream !== null) return change(instance, pathSize + size, set);
      set();
      return status.ok;
    },
    proxy_get_shared_data(key: number, keySize: number, result: number, size: number, cas: number) {
      const value = table.get(text(key, keySize));
      if (value === '') return status.notFound;
      return instance.memory.give(value, result, size) || instance.memory.giveNumber(casOf(value) >>> 0, cas);
    },
    proxy_set_shared_data(key: number, keySize: number, value: number, size: number, cas: number) {
      try {
        table.update(text(key, keySize), changes.put, (former) => {
          if (cas !== 0 && former !== '' && cas !== casOf(former)) throw mismatch;
          // An empty value deletes the key, because the ABI has no call for that.
          return text(value, size) || null;
        });
        return status.ok;
      } catch (error) {
        if (error === mismatch) return status.casMismatch;
        if (instance.stream === null) throw error;
        instance.stream.fail(asError(error));
        return status.ok;
      }
    },
    proxy_define_metric: (type: number, name: number, size: number, result: number) =>
      instance.memory.giveNumber(metrics.define(type, headerText(text(name, Math.min(size, 256)))), result),
    proxy_increment_metric: (id: number, amount: bigint) => metrics.increment(id, amount),
    proxy_record_metric: (id: number, value: bigint) => metrics.record(id, value),
    proxy_get_metric(id: number, result: number) {
      const value = metrics.get(id);
      return value === undefined ? status.notFound : instance.memory.giveNumber(value, result);
    },
  } satisfies Functions;
}
