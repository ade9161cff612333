// Imports a function that only Higress has.

#[link(wasm_import_module = "env")]
unsafe extern "C" {
    fn proxy_redis_init(name: u32) -> u32;
}

proxy_wasm::main! {{
    unsafe { proxy_redis_init(0) };
}}
