// Reads one header and sets two, for the benchmark.

use proxy_wasm::{traits::*, types::*};

proxy_wasm::main! {{
    proxy_wasm::set_http_context(|_, _| Box::new(Request));
}}

struct Request;

impl Context for Request {}

impl HttpContext for Request {
    fn on_http_request_headers(&mut self, _: usize, _: bool) -> Action {
        let user = self.get_http_request_header("x-user").unwrap_or_default();
        self.set_http_request_header("x-seen", Some(&user));
        self.set_http_request_header("x-from", Some("gateway"));
        Action::Continue
    }
}
