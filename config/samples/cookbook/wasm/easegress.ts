// The functions of the gateway's WasmHost filter, for AssemblyScript. Written by "easegress new wasm".

export namespace request {
  export function clientAddress(): string { return take(host_req_get_real_ip()); }
  export function scheme(): string { return take(host_req_get_scheme()); }
  export function protocol(): string { return take(host_req_get_proto()); }
  export function method(): string { return take(host_req_get_method()); }
  export function setMethod(method: string): void { host_req_set_method(first.text(method)); }
  export function host(): string { return take(host_req_get_host()); }
  export function setHost(host: string): void { host_req_set_host(first.text(host)); }
  /** With escapes decoded. */
  export function path(): string { return take(host_req_get_path()); }
  export function escapedPath(): string { return take(host_req_get_escaped_path()); }
  export function normalizedPath(): string { return take(host_req_get_normalized_path()); }
  export function sentTarget(): string { return take(host_req_get_sent_target()); }
  export function setPath(path: string): void { host_req_set_path(first.text(path)); }
  /** Without the question mark. */
  export function query(): string { return take(host_req_get_query()); }
  export function setQuery(query: string): void { host_req_set_query(first.text(query)); }
  /** The first value, or an empty string. */
  export function header(name: string): string { return take(host_req_get_header(first.text(name))); }
  export function setHeader(name: string, value: string): void { host_req_set_header(first.text(name), second.text(value)); }
  export function addHeader(name: string, value: string): void { host_req_add_header(first.text(name), second.text(value)); }
  export function deleteHeader(name: string): void { host_req_del_header(first.text(name)); }
  /** Lines of the form 'Name: value', each ended by CR LF. */
  export function headers(): string { return take(host_req_get_all_header()); }
  export function setHeaders(lines: string): void { host_req_set_all_header(first.text(lines)); }
  /** In a module that calls body() or text(), the gateway buffers this body before each run. */
  export function body(): ArrayBuffer { return takeData(host_req_get_body()); }
  export function text(): string { return String.UTF8.decode(body()); }
  export function setBody(data: ArrayBuffer): void { host_req_set_body(first.data(data)); }
  export function setText(text: string): void { setBody(String.UTF8.encode(text)); }
  /** The value, or an empty string. */
  export function cookie(name: string): string { return take(host_req_get_cookie(first.text(name))).slice(name.length + 1); }
  /** Each as 'name=value'. */
  export function cookies(): string[] { return takeAll(host_req_get_all_cookie()); }
  export function addCookie(name: string, value: string): void { host_req_add_cookie(first.text(name + '=' + value)); }
}

/** The response of an earlier filter, or an empty response with status 200. */
export namespace response {
  export function status(): i32 { return host_resp_get_status_code(); }
  export function setStatus(status: i32): void { host_resp_set_status_code(status); }
  /** The first value, or an empty string. */
  export function header(name: string): string { return take(host_resp_get_header(first.text(name))); }
  export function setHeader(name: string, value: string): void { host_resp_set_header(first.text(name), second.text(value)); }
  export function addHeader(name: string, value: string): void { host_resp_add_header(first.text(name), second.text(value)); }
  export function deleteHeader(name: string): void { host_resp_del_header(first.text(name)); }
  /** Lines of the form 'Name: value', each ended by CR LF. */
  export function headers(): string { return take(host_resp_get_all_header()); }
  export function setHeaders(lines: string): void { host_resp_set_all_header(first.text(lines)); }
  /** In a module that calls body() or text(), the gateway buffers this body before each run. */
  export function body(): ArrayBuffer { return takeData(host_resp_get_body()); }
  export function text(): string { return String.UTF8.decode(body()); }
  export function setBody(data: ArrayBuffer): void { host_resp_set_body(first.data(data)); }
  export function setText(text: string): void { setBody(String.UTF8.encode(text)); }
  /** As in Set-Cookie: 'name=value; HttpOnly'. */
  export function setCookie(cookie: string): void { host_resp_set_cookie(first.text(cookie)); }
}

/** Data of this filter in all threads and proxies. Missing keys read as empty or 0. */
export namespace shared {
  export function getString(key: string): string { return take(host_cluster_get_string(first.text(key))); }
  export function putString(key: string, value: string): void { host_cluster_put_string(first.text(key), second.text(value)); }
  export function getBinary(key: string): ArrayBuffer { return takeData(host_cluster_get_binary(first.text(key))); }
  export function putBinary(key: string, value: ArrayBuffer): void { host_cluster_put_binary(first.text(key), second.data(value)); }
  export function getInteger(key: string): i64 { return host_cluster_get_integer(first.text(key)); }
  export function putInteger(key: string, value: i64): void { host_cluster_put_integer(first.text(key), value); }
  /** Returns the new value. */
  export function addInteger(key: string, amount: i64): i64 { return host_cluster_add_integer(first.text(key), amount); }
  export function getFloat(key: string): f64 { return host_cluster_get_float(first.text(key)); }
  export function putFloat(key: string, value: f64): void { host_cluster_put_float(first.text(key), value); }
  /** Returns the new value. */
  export function addFloat(key: string, amount: f64): f64 { return host_cluster_add_float(first.text(key), amount); }
  export function countKeys(prefix: string): i32 { return host_cluster_count_key(first.text(prefix)); }
}

export enum Level { Debug, Info, Warning, Error }

export function log(text: string, level: Level = Level.Info): void { host_log(level, first.text(text)); }
/** For the access log. */
export function addTag(tag: string): void { host_add_tag(first.text(tag)); }
/** Milliseconds since 1970. */
export function now(): i64 { return host_get_unix_time_in_ms(); }
/** At least 0 and less than 1. Not for keys or tokens. */
export function random(): f64 { return host_rand(); }

const parameters = new Map<string, string>();

/** From the filter's spec. Parameters are available once wasm_init has run, so top-level code cannot use them. */
export function parameter(name: string, otherwise: string = ''): string {
  return parameters.has(name) ? parameters.get(name) : otherwise;
}

export function wasm_init(address: usize): void {
  const texts = takeAll(address);
  for (let i = 0; i < texts.length; i += 2) parameters.set(texts[i], texts[i + 1]);
}

export function wasm_alloc(size: i32): usize { return heap.alloc(size); }
export function wasm_free(address: usize): void { heap.free(address); }

/**
 * Memory for an argument: its length, then its bytes. The gateway copies them, so the memory is reused for the next
 * call.
 */
class Argument {
  private size: i32 = 256;
  private address: usize = heap.alloc(256);

  text(value: string): usize {
    this.reserve(value.length * 3 + 5);
    const length = String.UTF8.encodeUnsafe(changetype<usize>(value), value.length, this.address + 4, true);
    store<u32>(this.address, <u32>length);
    return this.address;
  }

  data(value: ArrayBuffer): usize {
    this.reserve(value.byteLength + 4);
    store<u32>(this.address, value.byteLength);
    memory.copy(this.address + 4, changetype<usize>(value), value.byteLength);
    return this.address;
  }

  private reserve(size: i32): void {
    if (size <= this.size) return;
    heap.free(this.address);
    this.address = heap.alloc(size);
    this.size = size;
  }
}

const first = new Argument();
const second = new Argument();

function textAt(address: usize): string {
  return String.UTF8.decodeUnsafe(address + 4, load<u32>(address) - 1);
}

function take(address: usize): string {
  const text = textAt(address);
  heap.free(address);
  return text;
}

function takeAll(address: usize): string[] {
  const texts: string[] = [];
  for (let at = address + 4; texts.length < load<i32>(address); at += 4 + load<u32>(at)) texts.push(textAt(at));
  heap.free(address);
  return texts;
}

function takeData(address: usize): ArrayBuffer {
  const data = new ArrayBuffer(load<i32>(address));
  memory.copy(changetype<usize>(data), address + 4, data.byteLength);
  heap.free(address);
  return data;
}

@external('easegress', 'host_req_get_real_ip') declare function host_req_get_real_ip(): usize;
@external('easegress', 'host_req_get_scheme') declare function host_req_get_scheme(): usize;
@external('easegress', 'host_req_get_proto') declare function host_req_get_proto(): usize;
@external('easegress', 'host_req_get_method') declare function host_req_get_method(): usize;
@external('easegress', 'host_req_set_method') declare function host_req_set_method(value: usize): void;
@external('easegress', 'host_req_get_host') declare function host_req_get_host(): usize;
@external('easegress', 'host_req_set_host') declare function host_req_set_host(value: usize): void;
@external('easegress', 'host_req_get_path') declare function host_req_get_path(): usize;
@external('easegress', 'host_req_get_escaped_path') declare function host_req_get_escaped_path(): usize;
@external('easegress', 'host_req_get_normalized_path') declare function host_req_get_normalized_path(): usize;
@external('easegress', 'host_req_get_sent_target') declare function host_req_get_sent_target(): usize;
@external('easegress', 'host_req_set_path') declare function host_req_set_path(value: usize): void;
@external('easegress', 'host_req_get_query') declare function host_req_get_query(): usize;
@external('easegress', 'host_req_set_query') declare function host_req_set_query(value: usize): void;
@external('easegress', 'host_req_get_header') declare function host_req_get_header(name: usize): usize;
@external('easegress', 'host_req_set_header') declare function host_req_set_header(name: usize, value: usize): void;
@external('easegress', 'host_req_add_header') declare function host_req_add_header(name: usize, value: usize): void;
@external('easegress', 'host_req_get_body') declare function host_req_get_body(): usize;
@external('easegress', 'host_req_set_body') declare function host_req_set_body(data: usize): void;
@external('easegress', 'host_req_del_header') declare function host_req_del_header(value: usize): void;
@external('easegress', 'host_req_get_all_header') declare function host_req_get_all_header(): usize;
@external('easegress', 'host_req_set_all_header') declare function host_req_set_all_header(value: usize): void;
@external('easegress', 'host_req_get_cookie') declare function host_req_get_cookie(name: usize): usize;
@external('easegress', 'host_req_get_all_cookie') declare function host_req_get_all_cookie(): usize;
@external('easegress', 'host_req_add_cookie') declare function host_req_add_cookie(cookie: usize): void;
@external('easegress', 'host_resp_get_status_code') declare function host_resp_get_status_code(): i32;
@external('easegress', 'host_resp_set_status_code') declare function host_resp_set_status_code(status: i32): void;
@external('easegress', 'host_resp_get_header') declare function host_resp_get_header(name: usize): usize;
@external('easegress', 'host_resp_set_header') declare function host_resp_set_header(name: usize, value: usize): void;
@external('easegress', 'host_resp_add_header') declare function host_resp_add_header(name: usize, value: usize): void;
@external('easegress', 'host_resp_get_body') declare function host_resp_get_body(): usize;
@external('easegress', 'host_resp_set_body') declare function host_resp_set_body(data: usize): void;
@external('easegress', 'host_resp_del_header') declare function host_resp_del_header(value: usize): void;
@external('easegress', 'host_resp_get_all_header') declare function host_resp_get_all_header(): usize;
@external('easegress', 'host_resp_set_all_header') declare function host_resp_set_all_header(value: usize): void;
@external('easegress', 'host_resp_set_cookie') declare function host_resp_set_cookie(value: usize): void;
@external('easegress', 'host_cluster_get_string') declare function host_cluster_get_string(key: usize): usize;
@external('easegress', 'host_cluster_put_string') declare function host_cluster_put_string(key: usize, value: usize): void;
@external('easegress', 'host_cluster_get_binary') declare function host_cluster_get_binary(key: usize): usize;
@external('easegress', 'host_cluster_put_binary') declare function host_cluster_put_binary(key: usize, value: usize): void;
@external('easegress', 'host_cluster_get_integer') declare function host_cluster_get_integer(key: usize): i64;
@external('easegress', 'host_cluster_put_integer') declare function host_cluster_put_integer(key: usize, value: i64): void;
@external('easegress', 'host_cluster_add_integer') declare function host_cluster_add_integer(key: usize, amount: i64): i64;
@external('easegress', 'host_cluster_get_float') declare function host_cluster_get_float(key: usize): f64;
@external('easegress', 'host_cluster_put_float') declare function host_cluster_put_float(key: usize, value: f64): void;
@external('easegress', 'host_cluster_add_float') declare function host_cluster_add_float(key: usize, amount: f64): f64;
@external('easegress', 'host_cluster_count_key') declare function host_cluster_count_key(prefix: usize): i32;
@external('easegress', 'host_add_tag') declare function host_add_tag(tag: usize): void;
@external('easegress', 'host_log') declare function host_log(level: i32, text: usize): void;
@external('easegress', 'host_get_unix_time_in_ms') declare function host_get_unix_time_in_ms(): i64;
@external('easegress', 'host_rand') declare function host_rand(): f64;
