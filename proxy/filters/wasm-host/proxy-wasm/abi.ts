// The proxy-wasm ABI 0.2.0 and 0.2.1: https://github.com/proxy-wasm/spec/tree/main/abi-versions/v0.2.1

const takes = (count: number): string => `(${Array.from({ length: count }, () => 'i32').join(', ')}) -> i32`;

/** Shared queues and gRPC calls. Modules of the Rust SDK import them whether they use them or not, so only a call fails. */
const unsupportedSignatures = {
  proxy_register_shared_queue: takes(3),
  proxy_resolve_shared_queue: takes(5),
  proxy_dequeue_shared_queue: takes(3),
  proxy_enqueue_shared_queue: takes(3),
  proxy_grpc_call: takes(12),
  proxy_grpc_stream: takes(9),
  proxy_grpc_send: takes(4),
  proxy_grpc_cancel: takes(1),
  proxy_grpc_close: takes(1),
};

export const pluginSignatures = {
  ...unsupportedSignatures,
  proxy_log: takes(3),
  proxy_get_log_level: takes(1),
  proxy_get_current_time_nanoseconds: takes(1),
  proxy_set_tick_period_milliseconds: takes(1),
  proxy_set_effective_context: takes(1),
  proxy_done: takes(0),
  proxy_get_buffer_bytes: takes(5),
  proxy_get_buffer_status: takes(3),
  proxy_set_buffer_bytes: takes(5),
  proxy_get_header_map_size: takes(2),
  proxy_get_header_map_pairs: takes(3),
  proxy_set_header_map_pairs: takes(3),
  proxy_get_header_map_value: takes(5),
  proxy_add_header_map_value: takes(5),
  proxy_replace_header_map_value: takes(5),
  proxy_remove_header_map_value: takes(3),
  proxy_continue_stream: takes(1),
  proxy_close_stream: takes(1),
  proxy_send_local_response: takes(8),
  proxy_http_call: takes(10),
  proxy_get_status: takes(3),
  proxy_get_property: takes(4),
  proxy_set_property: takes(4),
  proxy_get_shared_data: takes(5),
  proxy_set_shared_data: takes(5),
  proxy_define_metric: takes(4),
  proxy_increment_metric: '(i32, i64) -> i32',
  proxy_record_metric: '(i32, i64) -> i32',
  proxy_get_metric: takes(2),
  proxy_call_foreign_function: takes(6),
} as const;
export type PluginImport = Exclude<keyof typeof pluginSignatures, keyof typeof unsupportedSignatures>;

export const pluginModule = 'env.';
export const versionExport = 'proxy_abi_version_';

export const status = { ok: 0, notFound: 1, badArgument: 2, casMismatch: 8, internalFailure: 10 } as const;
export const rootId = 1;

type Callback = (...args: number[]) => number;

/** A module exports the callbacks that it needs. */
export type Callbacks = Readonly<
  Partial<
    Record<
      | '_initialize'
      | '_start'
      | 'main'
      | 'malloc'
      | `proxy_on_${'memory_allocate' | 'context_create' | 'vm_start' | 'configure' | 'tick' | 'http_call_response'}`
      | `proxy_on_${'request' | 'response'}_${'headers' | 'body' | 'trailers'}`
      | `proxy_on_${'done' | 'log' | 'delete'}`,
      Callback
    >
  >
>;
