// The functions that a module imports from `easegress`. If a function throws, the run ends with `wasmError`.

import { protocolName } from '#proxy/protocols/exchange/version.ts';
import type { PipelineRequest, PipelineResponse, RequestContext } from '#proxy/pipeline/filter.ts';
import { replaceRequestBody, replaceResponseBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { normalizedPathOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { headerText, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { floatOf, floatText, integerOf, integerText } from '#proxy/toolkit/shared-data/numbers.ts';
import { changes, type DataTable } from '#proxy/toolkit/shared-data/table.ts';
import type { HostFunction } from '#proxy/toolkit/wasm/toolchain-imports.ts';
import type { HostName } from './abi.ts';
import type { GuestMemory } from './guest-memory.ts';
import * as http from './messages.ts';
import type { ModuleLog } from './module-log.ts';

/** One request passing through the module. */
export interface Run {
  readonly ctx: RequestContext;
  /** Null if it was not buffered. */
  requestBody: Buffer | null;
  responseBody: Buffer | null;
  headerBytes: number;
  tags: number;
}

/** The getters throw while their value is unavailable, such as during `wasm_init`. */
export interface Host {
  needsWholeResponse: boolean;
  readonly memory: GuestMemory;
  readonly run: Run;
  readonly table: DataTable;
  readonly log: ModuleLog;
  random(): number;
}

const maxTags = 16;
const maxTagBytes = 256;
const empty = Buffer.alloc(0);

export function hostFunctions(host: Host): Readonly<Record<HostName, HostFunction>> {
  const response = responseFunctions(host);
  return {
    ...requestFunctions(host),
    ...response,
    ...dataFunctions(host),
    host_req_set_cookie: response.host_resp_set_cookie,
    host_add_tag(address: number) {
      const { run, memory } = host;
      if (run.tags++ < maxTags) run.ctx.addTag(headerText(memory.readString(address).slice(0, maxTagBytes)));
    },
    host_log: (level: number, address: number) => host.log.line(level, headerText(host.memory.readString(address))),
    host_get_unix_time_in_ms: () => BigInt(Date.now()),
    host_rand: () => host.random(),
  };
}

function requestFunctions(host: Host) {
  const request = (): PipelineRequest => {
    const { ctx } = host.run;
    if (ctx.request === null) throw new Error(`there is no request in namespace ${ctx.namespace}`);
    return ctx.request;
  };
  const give = (text: string): number => host.memory.writeString(text);
  const take = (address: number): string => host.memory.readString(address);
  const field = (address: number): string => headerPart(host, address);
  return {
    host_req_get_real_ip: () => give(host.run.ctx.realIp),
    host_req_get_scheme: () => give(request().scheme),
    host_req_get_proto: () => give(protocolName(request().version)),
    host_req_get_method: () => give(request().method),
    host_req_set_method: (method: number) => void (request().method = http.checkedMethod(take(method))),
    host_req_get_host: () => give(request().authority),
    host_req_set_host: (name: number) => void (request().authority = http.checkedHost(take(name))),
    host_req_get_path: () => give(http.pathOf(request())),
    host_req_get_escaped_path: () => give(rawPathOf(request().target)),
    host_req_get_normalized_path: () => give(Buffer.from(normalizedPathOf(request().target)).toString('latin1')),
    host_req_get_sent_target: () => give(host.run.ctx.sentTarget),
    host_req_set_path: (path: number) => http.setPath(request(), take(path)),
    host_req_get_query: () => give(rawQueryOf(request().target).slice(1)),
    host_req_set_query: (query: number) => http.setQuery(request(), take(query)),
    // Clients do not send it.
    host_req_get_fragment: () => give(''),
    host_req_get_header: (name: number) => give(http.getHeader(request(), take(name))),
    host_req_get_all_header: () => give(http.headerBlock(request())),
    host_req_set_header: (name: number, value: number) => http.putHeader(request(), field(name), field(value), true),
    host_req_add_header: (name: number, value: number) => http.putHeader(request(), field(name), field(value), false),
    host_req_set_all_header: (block: number) => http.replaceHeaders(request(), field(block)),
    host_req_del_header: (name: number) => http.deleteHeader(request(), take(name)),
    host_req_get_cookie(name: number) {
      const start = `${take(name)}=`;
      return give(http.cookiesOf(request()).find((cookie) => cookie.startsWith(start)) ?? '');
    },
    host_req_get_all_cookie: () => host.memory.writeStrings(http.cookiesOf(request())),
    host_req_add_cookie: (cookie: number) => http.addCookie(request(), field(cookie)),
    host_req_get_body: () => host.memory.writeData(bodyOf(request(), host.run.requestBody)),
    host_req_set_body(data: number) {
      host.run.requestBody = host.memory.readData(data);
      replaceRequestBody(request(), host.run.requestBody);
    },
  };
}

function responseFunctions(host: Host) {
  // The filter creates a response before the run.
  const response = (): PipelineResponse => host.run.ctx.response as PipelineResponse;
  const give = (text: string): number => host.memory.writeString(text);
  const take = (address: number): string => host.memory.readString(address);
  const field = (address: number): string => headerPart(host, address);
  return {
    host_resp_get_status_code: () => response().status,
    host_resp_set_status_code: (status: number) => http.setStatus(response(), status),
    host_resp_get_header: (name: number) => give(http.getHeader(response(), take(name))),
    host_resp_get_all_header: () => give(http.headerBlock(response())),
    host_resp_set_header: (name: number, value: number) => http.putHeader(response(), field(name), field(value), true),
    host_resp_add_header: (name: number, value: number) => http.putHeader(response(), field(name), field(value), false),
    host_resp_set_all_header: (block: number) => http.replaceHeaders(response(), field(block)),
    host_resp_del_header: (name: number) => http.deleteHeader(response(), take(name)),
    host_resp_set_cookie: (cookie: number) => http.putHeader(response(), 'Set-Cookie', field(cookie), false),
    host_resp_get_body() {
      host.needsWholeResponse = true;
      return host.memory.writeData(response().status === 101 ? empty : bodyOf(response(), host.run.responseBody));
    },
    host_resp_set_body(data: number) {
      host.run.responseBody = host.memory.readData(data);
      replaceResponseBody(response(), host.run.responseBody);
    },
  };
}

function dataFunctions(host: Host) {
  const get = (key: number): string => host.table.get(host.memory.readString(key));
  const put = (key: number, value: string): void =>
    void host.table.update(host.memory.readString(key), changes.put, () => value);
  const add = (key: number, next: (value: string) => string): string =>
    host.table.update(host.memory.readString(key), changes.added, next);
  return {
    host_cluster_get_binary: (key: number) => host.memory.writeData(Buffer.from(get(key), 'base64')),
    host_cluster_put_binary: (key: number, data: number) => put(key, host.memory.readData(data).toString('base64')),
    host_cluster_get_string: (key: number) => host.memory.writeString(get(key)),
    host_cluster_put_string: (key: number, text: number) => put(key, host.memory.readString(text)),
    host_cluster_get_integer: (key: number) => integerOf(get(key)),
    host_cluster_put_integer: (key: number, value: bigint) => put(key, integerText(value)),
    host_cluster_add_integer: (key: number, amount: bigint) =>
      BigInt(add(key, (value) => integerText(integerOf(value) + amount))),
    host_cluster_get_float: (key: number) => floatOf(get(key)),
    host_cluster_put_float: (key: number, value: number) => put(key, floatText(value)),
    host_cluster_add_float: (key: number, amount: number) =>
      Number(add(key, (value) => floatText(floatOf(value) + amount))),
    host_cluster_count_key: (prefix: number) => host.table.countKeys(host.memory.readString(prefix)),
  };
}

function headerPart({ memory, run }: Host, address: number): string {
  const text = memory.readString(address);
  run.headerBytes += text.length;
  if (run.headerBytes > http.maxHeaderBytesPerRun) {
    throw new Error(`it set more than ${http.maxHeaderBytesPerRun} bytes of headers`);
  }
  return text;
}

function bodyOf({ body }: PipelineRequest | PipelineResponse, buffered: Buffer | null): Buffer {
  if (buffered === null && body !== null) {
    throw new Error('it asked for a body that streams: one over 4 MiB, events, gRPC, or any with `readBody: false`');
  }
  return buffered ?? empty;
}
