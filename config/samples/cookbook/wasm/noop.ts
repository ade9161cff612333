export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  return 0;
}
