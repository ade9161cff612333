// Does what the header `x-do` says. The module in Go behaves the same.

use proxy_wasm::{hostcalls, traits::*, types::*};
use std::time::Duration;

proxy_wasm::main! {{
    proxy_wasm::set_log_level(LogLevel::Info);
    proxy_wasm::set_root_context(|_| Box::new(Root::default()));
}}

#[derive(Default)]
struct Root {
    configuration: String,
    requests: u32,
    ticks: u32,
}

impl Context for Root {}

impl RootContext for Root {
    fn on_configure(&mut self, _: usize) -> bool {
        self.configuration = String::from_utf8(self.get_plugin_configuration().unwrap_or_default()).unwrap();
        self.requests = hostcalls::define_metric(MetricType::Counter, "requests").unwrap();
        self.ticks = hostcalls::define_metric(MetricType::Gauge, "ticked").unwrap();
        self.set_tick_period(Duration::from_millis(20));
        self.configuration != "wrong"
    }

    fn on_tick(&mut self) {
        hostcalls::record_metric(self.ticks, 7).unwrap();
    }

    fn create_http_context(&self, _: u32) -> Option<Box<dyn HttpContext>> {
        hostcalls::increment_metric(self.requests, 2).unwrap();
        Some(Box::new(Request { configuration: self.configuration.clone(), task: String::new() }))
    }

    fn get_type(&self) -> Option<ContextType> {
        Some(ContextType::HttpContext)
    }
}

struct Request {
    configuration: String,
    task: String,
}

impl Request {
    fn ask(&self) -> Action {
        let headers = vec![(":method", "GET"), (":path", "/check"), (":authority", "auth")];
        self.dispatch_http_call("auth", headers, None, vec![], Duration::from_millis(500)).unwrap();
        Action::Pause
    }
}

impl Context for Request {
    fn on_http_call_response(&mut self, _: u32, headers: usize, size: usize, _: usize) {
        if headers == 0 {
            return self.send_http_response(503, vec![], Some(b"no verdict"));
        }
        let verdict = String::from_utf8(self.get_http_call_response_body(0, size).unwrap()).unwrap();
        if self.task == "ask" {
            self.set_http_request_header("x-verdict", Some(&verdict));
            self.resume_http_request();
        } else {
            self.set_http_response_header("x-verdict", Some(&verdict));
            self.resume_http_response();
        }
    }
}

impl HttpContext for Request {
    fn on_http_request_headers(&mut self, _: usize, _: bool) -> Action {
        self.task = self.get_http_request_header("x-do").unwrap_or_default();
        let names: Vec<_> = self.get_http_request_headers().into_iter().map(|(name, _)| name).collect();
        self.set_http_request_header("x-names", Some(&names.join(" ")));
        self.set_http_request_header("x-configuration", Some(&self.configuration));
        let path = String::from_utf8(self.get_property(vec!["request", "url_path"]).unwrap()).unwrap();
        self.add_http_request_header("x-path", &path);
        match self.task.as_str() {
            "deny" => {
                self.send_http_response(403, vec![("x-why", "policy")], Some(b"denied"));
                return Action::Pause;
            }
            "ask" => return self.ask(),
            "move" => self.set_http_request_header(":path", Some("/moved?a=1")),
            "inject" => self.set_http_request_header("x-bad", Some("a\r\nb: c")),
            "upper" => self.set_http_request_header("content-length", None),
            "count" => {
                let (value, cas) = self.get_shared_data("count");
                let value = [value.unwrap_or_default(), b"+".to_vec()].concat();
                self.set_shared_data("count", Some(&value), cas).unwrap();
                let stale = cas.is_some() && self.set_shared_data("count", Some(b"lost"), cas).is_err();
                self.send_http_response(200, vec![("x-stale", &stale.to_string())], Some(&value));
                return Action::Pause;
            }
            "recall" => {
                self.send_http_response(200, vec![], self.get_shared_data("logged").0.as_deref());
                return Action::Pause;
            }
            "panic" => panic!("on purpose"),
            "loop" => loop {
                std::hint::black_box(());
            },
            _ => {}
        }
        Action::Continue
    }

    fn on_http_request_body(&mut self, size: usize, is_last: bool) -> Action {
        if self.task != "upper" && self.task != "scan" {
            return Action::Continue;
        }
        if !is_last && self.task == "upper" {
            return Action::Pause;
        }
        let body = self.get_http_request_body(0, size).unwrap_or_default();
        if body.ends_with(b"secret") {
            self.send_http_response(422, vec![], Some(b"found a secret"));
            return Action::Pause;
        }
        if self.task == "upper" {
            self.set_http_request_body(0, size, &[&body.to_ascii_uppercase()[..], b"!"].concat());
        }
        Action::Continue
    }

    fn on_http_response_headers(&mut self, _: usize, _: bool) -> Action {
        self.set_http_response_header("x-status", self.get_http_response_header(":status").as_deref());
        match self.task.as_str() {
            "ask-later" => return self.ask(),
            "hide" => self.send_http_response(404, vec![], Some(b"hidden")),
            "longer" => self.set_http_response_header("content-length", Some("1000001")),
            "wrap" | "chunks" => self.set_http_response_header("content-length", None),
            _ => {}
        }
        Action::Continue
    }

    fn on_http_response_body(&mut self, size: usize, is_last: bool) -> Action {
        if self.task == "longer" && is_last {
            self.set_http_response_body(size, 0, b"!");
        }
        if self.task == "wrap" && !is_last {
            return Action::Pause;
        }
        if size > 0 && (self.task == "wrap" || self.task == "chunks") {
            let body = self.get_http_response_body(0, size).unwrap();
            self.set_http_response_body(0, size, &[b"[", &body[..], b"]"].concat());
        }
        Action::Continue
    }

    fn on_http_response_trailers(&mut self, _: usize) -> Action {
        self.set_http_response_trailer("x-copy", self.get_http_response_trailer("x-sum").as_deref());
        Action::Continue
    }

    fn on_log(&mut self) {
        if self.task == "log" || self.task == "deny" {
            let status = self.get_http_response_header(":status").unwrap_or_default();
            let sum = self.get_http_response_trailer("x-sum").unwrap_or_default();
            self.set_shared_data("logged", Some(format!("{status}/{sum}").as_bytes()), None).unwrap();
            hostcalls::log(LogLevel::Warn, "the request has ended").unwrap();
        }
    }
}
